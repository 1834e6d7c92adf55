/** Google Cloud Storage through its XML API: its address, tokens and errors. */
import { type Environment, StoreFailure } from './backend.ts';
import type { Provider } from './bucket.ts';
import { type Credentials, fieldsOf, fixed, renewed } from './credentials.ts';
import type { HttpClient } from './http.ts';
import { addressOf, below, isToken, secretOf, settingOf, tokenInFile } from './settings.ts';

const tokenPath = 'computeMetadata/v1/instance/service-accounts/default/token';
const fileVariable = 'GOOGLE_OAUTH_ACCESS_TOKEN_FILE';

function fromMetadataServer(address: URL, http: HttpClient): Credentials<string> {
  const server = {
    name: 'the metadata server',
    advice: `outside Google Cloud, set ${fileVariable} and keep a fresh access token in that file. Key files are not supported`,
    isLocal: true,
  };
  return renewed('the service account of this VM or pod', async () => {
    const [url, headers] = [new URL(below(address, tokenPath)), { 'metadata-flavor': 'Google' }];
    const { status, body } = await http.send(server, { method: 'GET', url, headers });
    const { access_token: value, expires_in: seconds } = fieldsOf(body);
    if (status === 200 && isToken(value) && typeof seconds === 'number')
      return { value, expiresAt: Date.now() + 1000 * seconds };
    throw new StoreFailure(
      `the metadata server returned no token: give this VM or pod a service account (HTTP ${status})`,
    );
  });
}

/** As in Google's libraries, an emulator needs no credentials. */
function googleCredentials(env: Environment, isEmulated: boolean, http: HttpClient): Credentials<string | null> {
  const token = secretOf(env, 'GOOGLE_OAUTH_ACCESS_TOKEN');
  const file = settingOf(env, fileVariable);
  if (token && file) throw new StoreFailure(`set GOOGLE_OAUTH_ACCESS_TOKEN or ${fileVariable}, but not both`);
  if (token) return fixed('GOOGLE_OAUTH_ACCESS_TOKEN', token);
  if (file)
    return { source: `the token in ${fileVariable}`, get: () => tokenInFile(file, fileVariable), refused: () => {} };
  const address = addressOf(env, ['GCE_METADATA_HOST'], 'http://');
  if (address === undefined && isEmulated) return fixed('GOOGLE_OAUTH_ACCESS_TOKEN', null);
  return fromMetadataServer(address ?? new URL('http://metadata.google.internal'), http);
}

export function gcsProvider(bucket: string, env: Environment, http: HttpClient): Provider {
  const emulator = addressOf(env, ['STORAGE_EMULATOR_HOST'], 'http://');
  const credentials = googleCredentials(env, emulator !== undefined, http);
  return {
    server: { name: 'the store', advice: `check the network${emulator ? ' and STORAGE_EMULATOR_HOST' : ''}` },
    bucketUrl: below(emulator ?? new URL('https://storage.googleapis.com'), bucket),
    // Cloud Storage silently ignores If-None-Match on a PUT.
    createOnly: { 'x-goog-if-generation-match': '0' },
    authorize: async ({ headers }) => {
      const token = await credentials.get();
      return token === null ? headers : { ...headers, authorization: `Bearer ${token}` };
    },
    explain: ({ status }, code) => {
      if (status === 401) {
        credentials.refused();
        const lifetime = `, which lasts about an hour. To renew it without a restart, use ${fileVariable} instead`;
        return `the token is wrong or has expired: check ${credentials.source}${settingOf(env, 'GOOGLE_OAUTH_ACCESS_TOKEN') ? lifetime : ''}`;
      }
      if (status !== 403 || (code !== 'AccessDenied' && code !== '')) return undefined;
      return `access is denied: ${credentials.source} needs roles/storage.objectUser on the bucket, and a scope that allows writing`;
    },
  };
}
