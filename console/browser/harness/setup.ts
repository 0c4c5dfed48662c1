// Starts the one server that all browser tests share: the clinic demo, with a user for each role.
import { randomBytes } from "node:crypto";
import type { TestProject } from "vitest/node";
import { AccessService } from "../../src/api/gen/tagma/access/v1/access_service_pb";
import { SqlService } from "../../src/api/gen/tagma/sql/v1/sql_service_pb";
import { clientOf } from "./clients";
import { ignoreConsent } from "./consent";
import { PASSWORD, type Server, startServer } from "./server";

declare module "vitest" {
  export interface ProvidedContext {
    server: Server;
    /** The row scope of the user `scoped`. */
    scope: string;
  }
}

const DEMO_PEOPLE = "2000";

/** Most of the installation is one run of all tags on every shard for each week of history. */
const SMOKE_FLAGS = ["--demo-history-weeks", "3", "--shards", "1"];

/** The customers of the store with the most visits. */
async function storeScope(server: Server): Promise<string> {
  const sql =
    "SELECT store_id FROM visits GROUP BY store_id ORDER BY count(*) DESC, store_id LIMIT 1";
  for await (const { rows } of clientOf(server, SqlService).query({ sql, asText: true })) {
    const store = rows[0]?.cells[0]?.text;
    if (store) return `EXISTS (SELECT 1 FROM visits WHERE store_id = '${store}')`;
  }
  throw new Error("the demo has no visits");
}

/** Creates the users that are missing, and returns the scope of `scoped`. */
async function createUsers(server: Server): Promise<string> {
  const access = clientOf(server, AccessService);
  const { users } = await access.listUsers({});
  const scope =
    users.find((user) => user.name === "scoped")?.grant?.scope ?? (await storeScope(server));
  const grants = {
    engineer: { role: "engineer" },
    marketer: { role: "marketer" },
    staff: { role: "staff" },
    auditor: { role: "auditor" },
    scoped: { role: "marketer", scope },
  };
  for (const [name, grant] of Object.entries(grants)) {
    if (!users.some((user) => user.name === name))
      await access.createUser({ name, password: PASSWORD, grant });
  }
  return scope;
}

/** A demo that already runs, such as one behind `npm run dev`, saves rebuilding the binary. */
function runningServer() {
  const {
    TAGMA_CONSOLE: url,
    TAGMA_ENDPOINT: endpoint = "",
    TAGMA_TOKEN: token = "",
  } = process.env;
  return url ? { url, endpoint, token, stop: async () => undefined } : undefined;
}

export default async function setup(project: TestProject) {
  // For the webhook of `receiver.ts`.
  process.env.TAGMA_SECRET_WEBHOOK = `whsec_${randomBytes(32).toString("base64")}`;
  const flags = ["--demo", "--demo-people", DEMO_PEOPLE, "--channel-hosts", "127.0.0.1"];
  // The tests read the campaigns, the models and every week's tag versions.
  flags.push("--demo-wait");
  if (project.name === "smoke") flags.push(...SMOKE_FLAGS);
  const { stop, ...server } = runningServer() ?? (await startServer({ auth: true, flags }));
  try {
    await ignoreConsent(server);
    project.provide("scope", server.token ? await createUsers(server) : "");
  } catch (error) {
    await stop();
    throw error;
  }
  project.provide("server", server);
  return stop;
}
