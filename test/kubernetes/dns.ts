/** Stands in for CoreDNS. It answers for Services and for the pods of headless Services, and forwards nothing. */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { clusterIpOf, listObjects } from './api.ts';

interface EndpointSlice {
  readonly endpoints:
    | readonly { hostname?: string; addresses: readonly string[]; conditions: { ready?: boolean } }[]
    | null;
}

async function addressOf(name: string): Promise<string | undefined> {
  const [, host, service, namespace] = /^(?:([\w-]+)\.)?([\w-]+)\.([\w-]+)\.svc\.cluster\.local$/.exec(name) ?? [];
  if (service === undefined || namespace === undefined) return undefined;
  if (host === undefined) return clusterIpOf(namespace, service);
  const slices = await listObjects<EndpointSlice>(
    `/apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices?labelSelector=kubernetes.io/service-name=${service}`,
  );
  const endpoints = slices.flatMap((slice) => slice.endpoints ?? []);
  return endpoints.find(({ hostname, conditions }) => hostname === host && conditions.ready)?.addresses[0];
}

const headerBytes = 12;
const typeA = 1;
const nameError = 3;

/** Answers a query with one question (RFC 1035 §4.1). */
async function answer(query: Buffer): Promise<Buffer> {
  const labels: string[] = [];
  let at = headerBytes;
  for (let length = query.readUInt8(at++); length > 0; length = query.readUInt8(at++)) {
    labels.push(query.toString('latin1', at, at + length));
    at += length;
  }
  const address = await addressOf(labels.join('.').toLowerCase());
  const hasRecord = address !== undefined && query.readUInt16BE(at) === typeA;
  // The flags say that this is an authoritative response. The counts are of questions, answers and two unused sections.
  const flags = [0x85, 0x80 | (address === undefined ? nameError : 0)];
  const counts = [0, 1, 0, hasRecord ? 1 : 0, 0, 0, 0, 0];
  // The record points to the question's name, is of class IN, lives for five seconds, and has four bytes of data.
  const record = hasRecord
    ? [0xc0, headerBytes, 0, typeA, 0, 1, 0, 0, 0, 5, 0, 4, ...address.split('.').map(Number)]
    : [];
  return Buffer.from([...query.subarray(0, 2), ...flags, ...counts, ...query.subarray(headerBytes, at + 4), ...record]);
}

export async function serveDns(address: string): Promise<void> {
  const socket = createSocket('udp4');
  socket.on('message', (query, from) => {
    answer(query).then(
      // The pod that asked may be gone by now, so a failure to send is ignored.
      (response) => socket.send(response, from.port, from.address, () => {}),
      // The query stays unanswered, and the resolver repeats it.
      () => {},
    );
  });
  await once(socket.bind(53, address), 'listening');
}
