import { signal } from '@preact/signals';
import type { MessageView } from '../../actors/observation.ts';

/** The message that is open in the dialog. */
export const opened = signal<MessageView | null>(null);
