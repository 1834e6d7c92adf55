/** The keys of a joint write depend on what its parts travel with. So a part that is repeated in other company is written twice. */
import * as real from '../../../../client/connection/socketRecord.ts';

export * from '../../../../client/connection/socketRecord.ts';

export class SocketRecord extends real.SocketRecord {
  override send(): string {
    const [line = '', ...bodies] = super.send().split('\n');
    const head = JSON.parse(line);
    const keys = head.keys?.map((key: string) => `${key}/${head.keys.length}`);
    return [JSON.stringify({ ...head, keys }), ...bodies].join('\n');
  }
}
