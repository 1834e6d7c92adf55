/** Amazon S3 and compatible stores: their addresses, signatures and errors. */
import { AwsV4Signer } from 'aws4fetch';
import { awsCredentials, awsHostOf } from './awsCredentials.ts';
import { type Environment, StoreFailure } from './backend.ts';
import type { Provider } from './bucket.ts';
import type { HttpClient } from './http.ts';
import { addressOf, below, settingOf } from './settings.ts';
import { textOf } from './xml.ts';

const regionName = /^[a-z][a-z\d-]{0,31}$/;
const endpointVariables = ['AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL'];
const badCredentials = /^(?:InvalidAccessKeyId|SignatureDoesNotMatch|InvalidToken|InvalidTokenId|InvalidSecurity)$/;

/** A bucket with a dot in its name cannot be part of the host name, because AWS's certificate would not match. */
export function s3BucketUrl(bucket: string, region: string, endpoint: URL | undefined): string {
  if (endpoint) return below(endpoint, bucket);
  const host = awsHostOf('s3', region);
  return /[._]/.test(bucket) ? `https://${host}/${bucket}` : `https://${bucket}.${host}`;
}

export function s3Provider(bucket: string, env: Environment, http: HttpClient): Provider {
  const region = settingOf(env, 'AWS_REGION') ?? settingOf(env, 'AWS_DEFAULT_REGION') ?? 'us-east-1';
  if (!regionName.test(region.toLowerCase())) throw new StoreFailure('AWS_REGION must be a name such as eu-west-1');
  const endpoint = addressOf(env, endpointVariables);
  const addressVariable = endpointVariables.find((name) => settingOf(env, name)) ?? 'AWS_REGION';
  const credentials = awsCredentials(env, region, http);
  /** The signer derives a key for each day and secret, and keeps it here. */
  const cache = new Map<string, ArrayBuffer>();

  return {
    server: { name: 'the store', advice: `check the network and ${addressVariable}` },
    bucketUrl: s3BucketUrl(bucket, region, endpoint),
    createOnly: { 'if-none-match': '*' },
    // The signature covers the body through Content-MD5, so the body is not hashed a second time.
    authorize: async ({ method, url, headers }) => {
      if (cache.size > 8) cache.clear();
      const request = { method, url: url.href, headers, service: 's3', region, cache };
      const signed = await new AwsV4Signer({ ...request, ...(await credentials.get()) }).sign();
      return Object.fromEntries(signed.headers);
    },
    explain: ({ status, headers, body }, code) => {
      const actual = `${headers['x-amz-bucket-region'] ?? textOf(body.toString(), 'Region') ?? ''}`;
      const isMisdirected = (status >= 300 && status < 400) || code === 'IllegalLocationConstraintException';
      if ((isMisdirected || status === 400) && regionName.test(actual) && actual !== region)
        return `the bucket is in ${actual}, not in ${region}: set AWS_REGION=${actual}`;
      if (isMisdirected) return `the bucket is at another address or in another region: check ${addressVariable}`;
      if (code === 'AuthorizationHeaderMalformed') return `check AWS_REGION and ${credentials.source}`;
      if (code === 'RequestTimeTooSkewed') return "this machine's clock differs too much from the store's: set it";
      const hasExpired = code === 'ExpiredToken' || code === 'TokenRefreshRequired';
      if (hasExpired || badCredentials.test(code)) {
        credentials.refused();
        return `the credentials ${hasExpired ? 'have expired' : 'are wrong'}: check ${credentials.source}`;
      }
      if (code === 'InvalidObjectState')
        return 'an object is in Glacier or another offline storage class: restore it, and remove the rule that moved it there';
      if (status !== 403 || (code !== 'AccessDenied' && code !== '')) return undefined;
      return `access is denied: allow s3:ListBucket, s3:GetObject, s3:PutObject and s3:DeleteObject for ${credentials.source}`;
    },
  };
}
