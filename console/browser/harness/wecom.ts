// Doubles of WeCom's server and of its phone client, for the chat sidebar.
import { createHash } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { Page } from "playwright-core";

export const APP = { corp_id: "ww-shop", agent_id: 1000002 };
export const SECRET = "wecom-app-secret";
export const USER_AGENT =
  "Mozilla/5.0 (Linux; Android 14) Mobile wxwork/4.1.30 MicroMessenger/7.0.1";
const TICKET = "agent-ticket";

/** A sign-in code is the employee's user ID. */
export async function startWecom() {
  const server = createServer((request, response) => {
    const { pathname, searchParams: query } = new URL(request.url ?? "", "http://127.0.0.1");
    const replies: Record<string, object> = {
      "/gettoken":
        query.get("corpsecret") === SECRET
          ? { access_token: "token", expires_in: 7200 }
          : { errcode: 40001 },
      "/agent/get": { redirect_domain: "" },
      "/externalcontact/get_follow_user_list": { follow_user: [] },
      "/ticket/get": { ticket: TICKET, expires_in: 7200 },
      "/auth/getuserinfo": { userid: query.get("code") },
    };
    response.end(JSON.stringify(replies[pathname] ?? { errcode: 48002 }));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { endpoint, stop: () => server.close().closeAllConnections() };
}

/** Makes a page the client of `employee`. Returns the function that opens a chat's sidebar. */
export async function actAsClient(page: Page, employee: string) {
  let customer: string | undefined;
  // The redirect to WeCom's authorization page is answered here, and never followed.
  await page.route("**/auth/wecom/start", async (route) => {
    const response = await route.fetch({ maxRedirects: 0 });
    const query = new URL(response.headers().location ?? "").searchParams;
    const location = `${query.get("redirect_uri")}?code=${employee}&state=${query.get("state")}`;
    await route.fulfill({ status: 302, headers: { location } });
  });
  await page.exposeFunction("wecom", (name: string, given: Record<string, string>) => {
    if (name === "getCurExternalContact") {
      return { err_msg: `${name}:${customer ? "ok" : "fail"}`, userId: customer };
    }
    const text = `jsapi_ticket=${TICKET}&noncestr=${given.nonceStr}&timestamp=${given.timestamp}&url=${page.url()}`;
    const isValid =
      given.signature === createHash("sha1").update(text).digest("hex") &&
      given.corpid === APP.corp_id &&
      given.agentid === String(APP.agent_id);
    return { err_msg: `${name}:${isValid ? "ok" : "invalid signature"}` };
  });
  // As in WeCom for Windows. The console's polyfills replace them.
  await page.addInitScript(
    "for (const name of ['toSorted', 'toReversed', 'toSpliced', 'with']) delete Array.prototype[name]",
  );
  await page.addInitScript(
    "window.WeixinJSBridge = { on() {}, invoke: (name, given, done) => wecom(name, given).then(done) }",
  );
  return async (chatWith?: string) => {
    customer = chatWith;
    await page.goto("/wecom", { waitUntil: "commit" });
  };
}
