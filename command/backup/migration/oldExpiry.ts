/** Nodes before 0.10.0 accepted days such as February 30 in a stream's expiry time, and read them as days of the next month. */
import { normalizeTime } from '../../../api/parsing/times.ts';

/** Returns the real day, which is all that a node accepts from a restore. */
export const repairExpiry = (text: string): string => normalizeTime(text) ?? new Date(text).toJSON() ?? text;
