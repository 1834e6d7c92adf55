/** Every place that takes a time reads it in the same way. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { HttpError } from '../../../api/errors.ts';
import { momentIn } from '../../../api/parsing/span.ts';
import { parseTime, restoreZonePlus } from '../../../api/parsing/times.ts';
import { settingsOf } from '../../../command/backup/streamsFile.ts';
import { createRequestOf } from '../../../http/streams/headers.ts';

const Times = suite('times');

function storedExpiry(text: string): string | null {
  const request = createRequestOf('s', { 'stream-expires-at': text });
  return request instanceof HttpError ? null : request.expiresAt;
}

Times('may be written in shorter forms, which are stored in RFC 3339 notation', () => {
  const forms = {
    '2030-01-31T09:00:00Z': '2030-01-31T09:00:00Z',
    '2030-01-31t09:00:00.000000000z': '2030-01-31t09:00:00.000000000z',
    '2030-01-31 09:00Z': '2030-01-31T09:00:00Z',
    '2030-01-31T14:30:00+0530': '2030-01-31T14:30:00+05:30',
    '2030-01-31 14:30+05:30': '2030-01-31T14:30:00+05:30',
    '2030-01-30 23:00-1000': '2030-01-30T23:00:00-10:00',
    '2030-01-30T24:00:00-09:00': '2030-01-30T24:00:00-09:00',
  };
  const ms = Date.UTC(2030, 0, 31, 9);
  for (const [text, stored] of Object.entries(forms)) {
    assert.equal([parseTime(text), momentIn(text), storedExpiry(text), Date.parse(stored)], [ms, ms, stored, ms], text);
    assert.is(restoreZonePlus(text.replace('+', ' ')), text);
  }
});

Times('are refused without a zone, or if they do not exist', () => {
  const days = ['2030-02-29', '2030-02-30', '2030-04-31', '2030-13-01', '2030-01-00'].map((day) => `${day}T00:00:00Z`);
  const clocks = ['09:00', '24:01Z', '09:60Z', '09:00:60Z', '09:00.5Z', '09:00+2500'].map(
    (clock) => `2030-01-31 ${clock}`,
  );
  for (const text of [...days, ...clocks, '2030-01-31', ''])
    assert.equal([parseTime(text), momentIn(text), storedExpiry(text)], [undefined, null, null], text);
  assert.is(parseTime('2028-02-29 00:00Z'), Date.UTC(2028, 1, 29));
});

Times('before 1970 can be an expiry time, but not the time of a timer or a read', () => {
  const text = '1969-12-31T23:59:59Z';
  assert.equal([storedExpiry(text), parseTime(text)], [text, undefined]);
});

Times('that an older node accepted are restored as the day on which they expire', () => {
  const stream = { stream: 's', content_type: 'text/plain', keep: false, closed: false };
  const restored = (expires_at: string) => storedExpiry(settingsOf({ ...stream, expires_at }).expires_at ?? '');
  assert.is(restored('2030-02-30T00:00:00Z'), '2030-03-02T00:00:00.000Z');
  assert.is(restored('2030-01-31T14:30:00+05:30'), '2030-01-31T14:30:00+05:30');
});

Times.run();
