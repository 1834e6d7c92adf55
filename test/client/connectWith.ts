/** A client whose WebSockets come from the test. */
import type { OpenSocket } from '../../client/appendSocket.ts';
import { type Connect, connectBy } from '../../client/connect.ts';
import { consumeAs } from '../../client/consumer.ts';
import { listings } from '../../client/listings.ts';
import { serverTransport } from '../../client/request.ts';

export const connectWith = (openSocket: OpenSocket): Connect =>
  connectBy({ openSocket, transport: serverTransport, full: { ...listings, consume: consumeAs(() => 'test') } });
