/** What the tools call each cause of unfitness (R100), and what an operator can do about it. Pure, so browsers run it too. */
import type { Sickness } from '../../api/sicknesses.ts';
import type { Cause } from '../../protocol/election/fitness.ts';

export const sicknessOf: Readonly<Record<Cause, Sickness>> = {
  clock: 'clock',
  slowDisk: 'slow_disk',
  hungDisk: 'hung_disk',
  unsteady: 'unsteady',
};

export const sicknessWords: Readonly<Record<Sickness, string>> = {
  clock: 'a wrong clock',
  slow_disk: 'a slow disk',
  hung_disk: 'a hanging disk',
  unsteady: 'repeated failures',
};

export const remedies: Readonly<Record<Sickness, string>> = {
  clock: "Correct that machine's clock, and check its time synchronization (NTP). The node needs no restart.",
  slow_disk: 'Look for other load on that disk or a limit on its IOPS, or move the data folder to a faster disk.',
  hung_disk: "Check that volume and the kernel's log. If the disk does not come back, stop the node and replace it.",
  unsteady: "Find out why it crashes, pauses or loses its connections: read its log, and check its machine's memory.",
};
