// A realm for one run, on the Keycloak server at BARNABAS_KEYCLOAK. It is created through the
// admin API, because the redirect URI has a random port.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { URLSearchParams } from "node:url";

import { directory } from "../processes.js";
import { PASSWORD, url } from "./cluster.js";

export const KEYCLOAK = new URL(process.env.BARNABAS_KEYCLOAK).origin;
export const PREFIX = "oauth:keycloak:";
export const CLIENT_SECRET = randomUUID();
export const TOKEN_SECONDS = 1800;
/** `testkit::keycloak::SECRET`. */
const ADMIN_PASSWORD = "test-secret";
const realm = `console-${Date.now()}`;

/** Each user is in the group of its tenant. Returns the brokers' properties. */
export async function createRealm(tenants) {
  const mapper = (name, config) => ({
    name, protocol: "openid-connect", protocolMapper: `oidc-${name}-mapper`,
    config: { "access.token.claim": "true", ...config },
  });
  await admin("POST", "", {
    realm, enabled: true, accessTokenLifespan: TOKEN_SECONDS, revokeRefreshToken: true,
    groups: tenants.map(({ name }) => ({ name })),
    clients: [{
      clientId: "console", secret: CLIENT_SECRET, redirectUris: [`${url}/auth/callback`],
      publicClient: false, standardFlowEnabled: true,
      attributes: { "pkce.code.challenge.method": "S256" },
      protocolMappers: [
        mapper("audience", { "included.custom.audience": "kafka" }),
        mapper("group-membership", { "claim.name": "groups", "full.path": "true" }),
      ],
    }],
    users: tenants.map(({ name, ssoUser }) => ({
      username: ssoUser, firstName: ssoUser, lastName: "Example", email: `${ssoUser}@example.com`,
      enabled: true, groups: [`/${name}`], credentials: [{ type: "password", value: PASSWORD }],
    })),
  });
  const issuer = `${KEYCLOAK}/realms/${realm}`;
  const jwks = `${issuer}/protocol/openid-connect/certs`;
  writeFileSync(join(directory, "client-secret"), CLIENT_SECRET);
  return {
    "sasl.enabled.mechanisms": "SCRAM-SHA-512,OAUTHBEARER",
    "sasl.oauthbearer.jwks.endpoint.url": jwks,
    "org.apache.kafka.sasl.oauthbearer.allowed.urls": jwks,
    "sasl.oauthbearer.expected.issuer": issuer,
    "sasl.oauthbearer.expected.audience": "kafka",
    "sasl.oauthbearer.sub.claim.name": "preferred_username",
    "sasl.oauthbearer.clock.skew.seconds": 1,
    "barnabas.sasl.oauthbearer.principal.prefix": PREFIX,
    "barnabas.sasl.oauthbearer.groups.claim.name": "groups",
    "console.oidc.client.id": "console",
    "console.oidc.client.secret.file": join(directory, "client-secret"),
  };
}

export const setTokenSeconds = (accessTokenLifespan) =>
  admin("PUT", `/${realm}`, { accessTokenLifespan });

/** The sessions with a refresh token of the console. */
export async function countProviderSessions() {
  const [{ id }] = await admin("GET", `/${realm}/clients?clientId=console`);
  return (await admin("GET", `/${realm}/clients/${id}/session-count`)).count;
}

/** Invalidates the user's refresh tokens. */
export async function endProviderSessions(username) {
  const [{ id }] = await admin("GET", `/${realm}/users?exact=true&username=${username}`);
  await admin("POST", `/${realm}/users/${id}/logout`);
}

async function admin(method, path, body) {
  const grant = new URLSearchParams({
    grant_type: "password", client_id: "admin-cli", username: "admin", password: ADMIN_PASSWORD,
  });
  const { access_token } =
    await call("/realms/master/protocol/openid-connect/token", { method: "POST", body: grant });
  const headers = { authorization: `Bearer ${access_token}`, "content-type": "application/json" };
  return call(`/admin/realms${path}`, { method, headers, body: JSON.stringify(body) });
}

async function call(path, options) {
  const response = await fetch(KEYCLOAK + path, options);
  const text = await response.text();
  assert.ok(response.ok, `Keycloak ${path}: ${response.status} ${text}`);
  return text && JSON.parse(text);
}
