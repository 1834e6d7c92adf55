/**
 * Lets long numbers pass through the library with all their digits. In the nodes' responses, each becomes a marked string, and in the
 * command's output that becomes the number again.
 */
import { randomUUID } from 'node:crypto';
import { replaceLongNumbers } from '../../client/stored.ts';

/** No stored string begins with this. */
const mark = randomUUID();
const marked = new RegExp(`"${mark}([^"]+)"`, 'g');

export const keepingDigits =
  (send = fetch): typeof fetch =>
  async (url, init) => {
    const response = await send(url, init);
    const original = response.text.bind(response);
    const text = async () => replaceLongNumbers(await original(), (digits) => `"${mark}${digits}"`);
    return Object.assign(response, { text });
  };

/** Restores the numbers in a text that contains JSON. */
export const withDigits = (text: string): string => text.replace(marked, '$1');
