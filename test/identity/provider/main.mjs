// SPDX-License-Identifier: Apache-2.0
//
// usage: node main.mjs PACKAGES PORT REALM
//
// Runs oidc-provider from the folder PACKAGES on the loopback. REALM is JSON with the accounts of
// providers.py. Each start makes a new key.
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';

const [packages, port, realmText] = process.argv.slice(2);
const realm = JSON.parse(realmText);
const { Provider } = await import(
  createRequire(resolve(packages, 'package.json')).resolve('oidc-provider'));

const accounts = Object.fromEntries(
  [...realm.services, realm.person].map((account) => [account.name, account]));
const accountOf = (client) => accounts[client.clientId] ?? realm.person;
const key = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey;

const services = realm.services.map(({ name }) => ({
  client_id: name,
  client_secret: realm.secret,
  grant_types: ['client_credentials'],
}));
const commandLine = {
  client_id: realm.login_client,
  token_endpoint_auth_method: 'none',
  grant_types: ['urn:ietf:params:oauth:grant-type:device_code', 'refresh_token'],
};

const provider = new Provider(`http://127.0.0.1:${port}`, {
  jwks: { keys: [{ ...key.export({ format: 'jwk' }), kid: randomUUID() }] },
  cookies: { keys: [randomUUID()] },
  clientDefaults: { id_token_signed_response_alg: 'ES256', response_types: [], redirect_uris: [],
                    token_endpoint_auth_method: 'client_secret_basic' },
  clients: [...services, commandLine],
  findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub }) }),
  extraTokenClaims: (_, token) => ({ groups: [accounts[token.accountId ?? token.clientId].group] }),
  features: {
    clientCredentials: { enabled: true },
    deviceFlow: { enabled: true },
    // Only a token for a resource is a JWT.
    resourceIndicators: {
      defaultResource: () => 'urn:tarn',
      useGrantedResource: () => true,
      getResourceServerInfo: (_, __, client) => ({
        scope: 'catalog',
        audience: accountOf(client).audience,
        accessTokenTTL: accountOf(client).lifetime_s,
        accessTokenFormat: 'jwt',
        jwt: { sign: { alg: 'ES256' } },
      }),
    },
  },
});
provider.on('server_error', (_, error) => console.error(error));
provider.listen(Number(port), '127.0.0.1');
