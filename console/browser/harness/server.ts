// A `tagma up` process for tests, on free loopback ports and in a temporary directory.
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

export interface Server {
  /** The console's address. */
  url: string;
  /** The gRPC address, for the CLI. */
  endpoint: string;
  /** An admin's token; empty without authentication. */
  token: string;
}

/** The password of every test user. */
export const PASSWORD = "correct horse battery";

export const program =
  process.env.TAGMA_BIN ?? fileURLToPath(new URL("../../../target/debug/tagma", import.meta.url));

interface Options {
  auth?: boolean;
  /** More flags for `tagma up`. */
  flags?: string[];
}

export async function startServer({ auth = false, flags = [] }: Options = {}) {
  const directory = await mkdtemp(join(tmpdir(), "tagma-console-"));
  const token = auth ? randomBytes(24).toString("hex") : "";
  await writeFile(join(directory, "token"), token);
  await writeFile(join(directory, "password"), PASSWORD);
  const ports = ["--listen", "--metrics", "--http"].flatMap((flag) => [flag, "127.0.0.1:0"]);
  const accounts = ["--auth", "--admin-token-file", "token", "--admin-password-file", "password"];
  const child = spawn(
    program,
    ["up", "--data", "data", ...ports, ...(auth ? accounts : []), ...flags],
    {
      cwd: directory,
      env: { ...process.env, TZ: "UTC" },
      stdio: ["ignore", "ignore", "pipe"],
    },
  );
  const closed = once(child, "close");
  async function stop() {
    child.kill("SIGKILL");
    await closed.catch(() => undefined);
    await rm(directory, { recursive: true, force: true });
  }
  const log: string[] = [];
  const ready = new Promise<Server>((resolve, reject) => {
    let endpoint = "";
    createInterface(child.stderr).on("line", (line) => {
      log.push(line);
      endpoint ||= /^ready: (\S+)/.exec(line)?.[1] ?? "";
      const url = /^console: (\S+)/.exec(line)?.[1];
      if (url) resolve({ url, endpoint, token });
    });
    closed.then(() => reject(new Error(`tagma up ended:\n${log.slice(-20).join("\n")}`)), reject);
  });
  try {
    return { ...(await ready), stop };
  } catch (error) {
    await stop();
    throw error;
  }
}
