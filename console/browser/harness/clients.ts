// The CLI and the API of a test server: second opinions on what a screen shows.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import type { DescService } from "@bufbuild/protobuf";
import { createClient } from "@connectrpc/connect";
import { createConnectTransport } from "@connectrpc/connect-web";
import { program, type Server } from "./server";

/** Runs a `tagma` command, and returns its JSON output. */
export async function cliOf<T = Record<string, unknown>>(
  server: Server,
  ...args: string[]
): Promise<T> {
  const token = server.token ? { TAGMA_TOKEN: server.token } : {};
  const env = { ...process.env, TAGMA_ENDPOINT: server.endpoint, ...token };
  const { stdout } = await promisify(execFile)(program, ["--output", "json", ...args], {
    env,
    maxBuffer: 1 << 28,
  });
  return JSON.parse(stdout);
}

export function clientOf<S extends DescService>(server: Server, service: S) {
  const transport = createConnectTransport({
    baseUrl: `${server.url}/api`,
    useBinaryFormat: true,
    interceptors: [
      (next) => (request) => {
        if (server.token) request.header.set("authorization", `Bearer ${server.token}`);
        return next(request);
      },
    ],
  });
  return createClient(service, transport);
}

/** Calls a tool as an AI assistant does, on a server without authentication. */
export async function mcpOf<T>(server: Server, name: string, input: object): Promise<T> {
  const response = await fetch(`${server.url}/mcp`, {
    method: "POST",
    headers: { "content-type": "application/json", accept: "application/json, text/event-stream" },
    body: JSON.stringify({
      jsonrpc: "2.0",
      id: 1,
      method: "tools/call",
      params: { name, arguments: input },
    }),
  });
  const { isError, structuredContent } = (await response.json()).result;
  if (isError) throw new Error(structuredContent.error.message);
  return structuredContent;
}
