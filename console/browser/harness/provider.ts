// A mock OpenID Connect provider on loopback. Its page has one link for each account.
import { generateKeyPairSync, sign } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";

const GROUPS: Record<string, string> = { member: "growth", guest: "none" };

export async function startProvider() {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const encoded = (value: object) => Buffer.from(JSON.stringify(value)).toString("base64url");

  /** A code or refresh token is the account and the nonce. */
  function tokens(grant: string) {
    const [sub = "", nonce] = grant.split(".");
    const exp = Math.floor(Date.now() / 1000) + 600;
    const claims = { iss: issuer, aud: "console", exp, sub, nonce, groups: [GROUPS[sub]] };
    const signed = `${encoded({ alg: "ES256" })}.${encoded(claims)}`;
    const key = { key: privateKey, dsaEncoding: "ieee-p1363" } as const;
    const signature = sign("sha256", Buffer.from(signed), key).toString("base64url");
    return { id_token: `${signed}.${signature}`, refresh_token: grant };
  }

  async function respond(request: IncomingMessage): Promise<object | string> {
    const { pathname, searchParams: query } = new URL(request.url ?? "", issuer);
    if (pathname === "/token") {
      const form = new URLSearchParams(await text(request));
      return tokens(form.get("code") ?? form.get("refresh_token") ?? "");
    }
    if (pathname === "/authorize") {
      const back = `${query.get("redirect_uri")}?state=${query.get("state")}`;
      const link = (name: string) =>
        `<a href="${back}&code=${name}.${query.get("nonce")}">${name}</a>`;
      return Object.keys(GROUPS).map(link).join(" ");
    }
    return {
      issuer,
      authorization_endpoint: `${issuer}/authorize`,
      token_endpoint: `${issuer}/token`,
      jwks_uri: issuer,
      keys: [publicKey.export({ format: "jwk" })],
    };
  }

  const server = createServer(async (request, response) => {
    const body = await respond(request);
    response.setHeader("content-type", typeof body === "string" ? "text/html" : "application/json");
    response.end(typeof body === "string" ? body : JSON.stringify(body));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const client = ["--oidc-audience=console", "--oidc-client-id=console"];
  return {
    /** The flags with which `tagma up` signs users in here. */
    flags: [`--oidc-issuer=${issuer}`, ...client, "--oidc-role=growth=marketer"],
    stop: () => void server.close().closeAllConnections(),
  };
}
