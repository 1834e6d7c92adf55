import { shareClass } from '../client/copies.ts';

/** A startup failure that an operator can fix. */
export class StartFault extends Error {
  readonly event: string;

  constructor(event: string, message: string, options?: { readonly cause?: unknown }) {
    super(message, options);
    this.event = event;
  }
}
shareClass(StartFault, 'StartFault');
