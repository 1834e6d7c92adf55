/** Reads from the test's API server. Polling it directly costs far less CPU than starting kubectl each time. */

export const apiServer = 'https://127.0.0.1:6443';
/** Nothing outside the test's network namespace can reach the API server, so the token need not be secret. */
export const adminToken = 'test-admin';

export const callApi = (path: string): Promise<Response> =>
  fetch(`${apiServer}${path}`, {
    headers: { authorization: `Bearer ${adminToken}` },
    signal: AbortSignal.timeout(30_000),
  });

/** Returns the object at `path`, or undefined if there is none. */
export async function getObject<T>(path: string): Promise<T | undefined> {
  const response = await callApi(path);
  const text = await response.text();
  if (response.status === 404) return undefined;
  if (!response.ok) throw new Error(`GET ${path} returned ${response.status}: ${text}`);
  return JSON.parse(text) as T;
}

export const listObjects = async <T>(path: string): Promise<readonly T[]> =>
  (await getObject<{ readonly items: readonly T[] }>(path))?.items ?? [];

export interface WithConditions {
  readonly status: { readonly conditions?: readonly { readonly type: string; readonly status: string }[] };
}

/** Whether a pod or a Kubernetes node is ready. */
export const isReady = ({ status }: WithConditions): boolean =>
  status.conditions?.some((condition) => condition.type === 'Ready' && condition.status === 'True') ?? false;

export async function clusterIpOf(namespace: string, name: string): Promise<string | undefined> {
  const service = await getObject<{ spec: { clusterIP: string } }>(`/api/v1/namespaces/${namespace}/services/${name}`);
  return service?.spec.clusterIP === 'None' ? undefined : service?.spec.clusterIP;
}
