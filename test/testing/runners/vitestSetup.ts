/** A setup file that fakes the timers before the test kit is imported. */
import { vi } from 'vitest';

vi.useFakeTimers();
