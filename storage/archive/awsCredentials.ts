/** Finds AWS credentials in the environment, in the order of AWS's SDKs: keys, web identity, container credentials. */
import { type Environment, StoreFailure } from './backend.ts';
import { type Credentials, fieldsOf, fixed, type Lease, renewed } from './credentials.ts';
import type { HttpClient } from './http.ts';
import { addressOf, isToken, secretOf, settingOf, tokenInFile } from './settings.ts';
import { errorCodeOf, textOf } from './xml.ts';

export interface AwsKeys {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

export const awsHostOf = (service: string, region: string): string =>
  `${service}.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`;

export function awsCredentials(env: Environment, region: string, http: HttpClient): Credentials<AwsKeys> {
  const found = fromKeys(env) ?? fromWebIdentity(env, region, http) ?? fromContainer(env, http);
  if (found) return found;
  throw new StoreFailure(
    'there are no AWS credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_WEB_IDENTITY_TOKEN_FILE and ' +
      'AWS_ROLE_ARN, or give the ECS task or EKS pod a role. Profiles and EC2 instance roles are not supported',
  );
}

function fromKeys(env: Environment): Credentials<AwsKeys> | undefined {
  const accessKeyId = secretOf(env, 'AWS_ACCESS_KEY_ID');
  const secretAccessKey = secretOf(env, 'AWS_SECRET_ACCESS_KEY');
  if (!accessKeyId && !secretAccessKey) return undefined;
  if (!accessKeyId || !secretAccessKey) throw new StoreFailure('set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY');
  const sessionToken = secretOf(env, 'AWS_SESSION_TOKEN');
  const source = `AWS_ACCESS_KEY_ID${sessionToken ? ', AWS_SESSION_TOKEN' : ''} and AWS_SECRET_ACCESS_KEY`;
  return fixed(source, { accessKeyId, secretAccessKey, ...(sessionToken && { sessionToken }) });
}

/** Both services use the same field names, except for the session token. */
function leaseOf(field: (name: string) => unknown, tokenField: string): Lease<AwsKeys> | undefined {
  const [accessKeyId, secretAccessKey, sessionToken] = ['AccessKeyId', 'SecretAccessKey', tokenField].map(field);
  const expiresAt = Date.parse(`${field('Expiration')}`);
  if (!isToken(accessKeyId) || !isToken(secretAccessKey) || !isToken(sessionToken) || !expiresAt) return undefined;
  return { value: { accessKeyId, secretAccessKey, sessionToken }, expiresAt };
}

/** Exchanges a token, such as that of a Kubernetes service account, for the keys of a role. */
function fromWebIdentity(env: Environment, region: string, http: HttpClient): Credentials<AwsKeys> | undefined {
  const file = settingOf(env, 'AWS_WEB_IDENTITY_TOKEN_FILE');
  if (file === undefined) return undefined;
  const role = settingOf(env, 'AWS_ROLE_ARN');
  if (role === undefined) throw new StoreFailure('set AWS_ROLE_ARN, because AWS_WEB_IDENTITY_TOKEN_FILE is set');
  const endpoint = addressOf(env, ['AWS_ENDPOINT_URL_STS', 'AWS_ENDPOINT_URL']);
  const url = endpoint ?? new URL(`https://${awsHostOf('sts', region)}`);
  const server = { name: 'STS', advice: `check the network and ${endpoint ? 'AWS_ENDPOINT_URL_STS' : 'AWS_REGION'}` };
  const misdirection =
    endpoint && !settingOf(env, 'AWS_ENDPOINT_URL_STS')
      ? 'AWS_ENDPOINT_URL also applies to STS, so set AWS_ENDPOINT_URL_S3 instead if it is only for the store. Otherwise, '
      : '';

  return renewed('the role in AWS_ROLE_ARN', async () => {
    const form = new URLSearchParams({
      Action: 'AssumeRoleWithWebIdentity',
      Version: '2011-06-15',
      RoleArn: role,
      RoleSessionName: settingOf(env, 'AWS_ROLE_SESSION_NAME') ?? 'distributed-log',
      WebIdentityToken: await tokenInFile(file, 'AWS_WEB_IDENTITY_TOKEN_FILE'),
    });
    const headers = { 'content-type': 'application/x-www-form-urlencoded' };
    const { status, body } = await http.send(server, { method: 'POST', url, headers, body: [Buffer.from(`${form}`)] });
    const lease = status === 200 && leaseOf((name) => textOf(body.toString(), name)?.trim(), 'SessionToken');
    if (lease) return lease;
    const advice = `${misdirection}check AWS_ROLE_ARN, the role's trust policy and the token in AWS_WEB_IDENTITY_TOKEN_FILE`;
    throw new StoreFailure(`STS returned no credentials: ${advice} (${`HTTP ${status} ${errorCodeOf(body)}`.trim()})`);
  });
}

/** The hosts that AWS's SDKs trust without TLS: this machine, and the agents of ECS and EKS. */
const localAgent = /^(?:localhost|127(?:\.\d+){3}|\[::1\]|169\.254\.170\.23?|\[fd00:ec2::23\])$/;

/** EKS sets a full URL, and ECS only a path. Unlike in AWS's SDKs, the full URL wins, because on ECS it is the user's own choice. */
export function containerAgentOf(env: Environment): { readonly variable: string; readonly url: URL } | undefined {
  const [full, relative] = ['AWS_CONTAINER_CREDENTIALS_FULL_URI', 'AWS_CONTAINER_CREDENTIALS_RELATIVE_URI'] as const;
  const [url, path] = [addressOf(env, [full]), settingOf(env, relative)];
  if (url) return { variable: full, url };
  if (path === undefined) return undefined;
  if (!path.startsWith('/')) throw new StoreFailure(`${relative} must start with a slash`);
  return { variable: relative, url: new URL(`http://169.254.170.2${path}`) };
}

function fromContainer(env: Environment, http: HttpClient): Credentials<AwsKeys> | undefined {
  const agent = containerAgentOf(env);
  if (agent === undefined) return undefined;
  const { variable, url } = agent;
  if (url.protocol === 'http:' && !localAgent.test(url.hostname))
    throw new StoreFailure(`${variable} must use https://, unless it names loopback or the agent of ECS or EKS`);
  const file = settingOf(env, 'AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE');
  const token = secretOf(env, 'AWS_CONTAINER_AUTHORIZATION_TOKEN');
  const server = { name: 'the credentials agent', advice: `check that it is running, and ${variable}`, isLocal: true };

  return renewed("the container's role", async () => {
    const authorization = file ? await tokenInFile(file, 'AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE') : token;
    const headers = authorization ? { authorization } : {};
    const { status, body } = await http.send(server, { method: 'GET', url, headers });
    const lease = status === 200 && leaseOf((name) => fieldsOf(body)[name], 'Token');
    if (lease) return lease;
    const advice = "check the container's role and its authorization token";
    throw new StoreFailure(`the credentials agent returned no credentials: ${advice} (HTTP ${status})`);
  });
}
