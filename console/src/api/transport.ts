// Sends calls with the Connect protocol, and repeats them after a new sign-in.
import type {
  DescMessage,
  DescMethodServerStreaming,
  DescMethodUnary,
  MessageInitShape,
  MessageShape,
} from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import { errorFromJson } from "@connectrpc/connect/protocol-connect";
import { createConnectTransport } from "@connectrpc/connect-web";
import { problemOf } from "./problem";

export interface CallOptions {
  signal?: AbortSignal;
}

// For these, `unauthenticated` means a wrong password and not an expired session.
const PASSWORD_CALLS = ["Login", "ChangePassword"];

const transport = createConnectTransport({ baseUrl: "/api", useBinaryFormat: true });

let reauthenticate: (() => Promise<void>) | undefined;

/** Sets the function that resolves when the user has signed in again. */
export function setReauthenticator(signIn: (() => Promise<void>) | undefined): void {
  reauthenticate = signIn;
}

/** Runs `send`, and runs it again after a new sign-in if the session has expired. */
export async function signedIn<T>(send: () => Promise<T>): Promise<T> {
  try {
    return await send();
  } catch (error) {
    if (!reauthenticate || problemOf(error).kind !== "unauthenticated") throw error;
    await reauthenticate();
    return await send();
  }
}

export async function call<I extends DescMessage, O extends DescMessage>(
  method: DescMethodUnary<I, O>,
  input: MessageInitShape<I>,
  { signal }: CallOptions = {},
): Promise<MessageShape<O>> {
  const send = () => transport.unary(method, signal, undefined, undefined, input);
  return (await (PASSWORD_CALLS.includes(method.name) ? send() : signedIn(send))).message;
}

/** The messages of a streaming call. Leaving the loop early cancels the call. */
export async function* stream<I extends DescMessage, O extends DescMessage>(
  method: DescMethodServerStreaming<I, O>,
  input: MessageInitShape<I>,
  { signal }: CallOptions = {},
): AsyncGenerator<MessageShape<O>> {
  const done = new AbortController();
  const abort = () => done.abort(signal?.reason);
  if (signal?.aborted) abort();
  signal?.addEventListener("abort", abort);
  async function* single() {
    yield input;
  }
  try {
    // A stream reports its errors in the body, so only the first message shows that it is accepted.
    const { messages, first } = await signedIn(async () => {
      const response = await transport.stream(method, done.signal, undefined, undefined, single());
      const messages = response.message[Symbol.asyncIterator]();
      return { messages, first: await messages.next() };
    });
    for (let next = first; !next.done; next = await messages.next()) yield next.value;
  } finally {
    signal?.removeEventListener("abort", abort);
    done.abort();
  }
}

export async function collect<T>(messages: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const message of messages) all.push(message);
  return all;
}

/** `fetch` for the server's plain HTTP endpoints. It throws what `call` throws. */
export async function plainRequest(url: string, init?: RequestInit): Promise<Response> {
  const response = await fetch(url, init).catch((error: unknown) => {
    throw ConnectError.from(error);
  });
  if (response.ok) return response;
  const fallback = new ConnectError(`HTTP ${response.status}`, Code.Unknown);
  throw errorFromJson(await response.json().catch(() => null), response.headers, fallback);
}

/** As `plainRequest`, and repeated after a new sign-in. */
export function request(url: string, init?: RequestInit): Promise<Response> {
  return signedIn(() => plainRequest(url, init));
}

/** A random ID. `crypto.randomUUID` does not exist on plain HTTP. */
export function newId(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(12));
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}
