/** The Schedules page: all schedules that the user may read, of queues and of plain streams. It does not need the feed. */
import '../overview/page.tsx'; // Otherwise the bundler cuts the first page into more chunks, which compress worse.
import { Schedules } from './list.tsx';

export const SchedulesPage = () => (
  <div class="consumers queues">
    <Schedules />
  </div>
);
