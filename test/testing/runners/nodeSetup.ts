/** A file for `node --import` that mocks the timers before the test kit is imported. */
import { mock } from 'node:test';

mock.timers.enable();
