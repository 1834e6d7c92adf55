export const SchedulesPage = () => <div class="consumers" />;
