/** A call that times out closes the socket. On a slow link, that loses the large response to a claim, which was merely ahead of it. */
import * as real from '../../../../client/connection/callSocket.ts';

export class CallSocket extends real.CallSocket {
  override retire(): void {
    this.close();
  }
}
