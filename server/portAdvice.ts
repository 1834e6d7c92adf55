/** Explains why a node cannot use a port, and what to do about it. */

/** Windows reserves whole port ranges, which change with each boot. */
export const reserved =
  'is reserved by the system. Windows lists such ports: netsh interface ipv4 show excludedportrange tcp';

/** Returns undefined if there is no better advice than the error's own message. */
export function portAdvice(error: unknown, host: string, port: number): string | undefined {
  const code = error instanceof Error && 'code' in error ? error.code : undefined;
  if (code === 'EADDRINUSE') {
    return `port ${port} on ${host} is taken: is this node already running? Stop the process that uses it, or set another PORT`;
  }
  if (code === 'EACCES' && port >= 1024) return `port ${port} ${reserved}. Set another PORT`;
  if (code === 'EACCES') return `port ${port} on ${host} is not allowed for this user: set a PORT of 1024 or more`;
  if (code === 'EADDRNOTAVAIL') return `${host} is not an address of this machine: set another HOST`;
  return undefined;
}

/** The ports that browsers and `fetch` refuse to connect to (https://fetch.spec.whatwg.org/#port-blocking). */
const blockedPorts: ReadonlySet<number> = new Set([
  1, 7, 9, 11, 13, 15, 17, 19, 20, 21, 22, 23, 25, 37, 42, 43, 53, 69, 77, 79, 87, 95, 101, 102, 103, 104, 109, 110,
  111, 113, 115, 117, 119, 123, 135, 137, 139, 143, 161, 179, 389, 427, 465, 512, 513, 514, 515, 526, 530, 531, 532,
  540, 548, 554, 556, 563, 587, 601, 636, 989, 990, 993, 995, 1719, 1720, 1723, 2049, 3659, 4045, 4190, 5060, 5061,
  6000, 6566, 6665, 6666, 6667, 6668, 6669, 6679, 6697, 10080,
]);

/** Such a port is not an error, because curl and proxies can use it. */
export const blockedPortWarning = (port: number): string | undefined =>
  blockedPorts.has(port)
    ? `browsers and fetch refuse port ${port}, so the dashboard, the client library and the command cannot reach it: choose another port`
    : undefined;
