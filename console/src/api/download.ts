// Saves a streamed export through the browser's own download, so the page never holds the file.
import {
  create,
  type DescMessage,
  type DescMethodServerStreaming,
  type MessageInitShape,
  toBinary,
} from "@bufbuild/protobuf";
import { base64Encode } from "@bufbuild/protobuf/wire";
import { Code, ConnectError } from "@connectrpc/connect";
import { errorFromJson } from "@connectrpc/connect/protocol-connect";
import { type CallOptions, signedIn } from "./transport";

const POLL_MS = 100;
/** Some browsers cancel a download whose frame is removed before they have taken it over. */
const HAND_OVER_MS = 60_000;

/** Resolves when the browser has begun to save the file. A later failure shows in its download list. */
export function download<I extends DescMessage, O extends DescMessage>(
  method: DescMethodServerStreaming<I, O>,
  input: MessageInitShape<I>,
  { signal }: CallOptions = {},
): Promise<void> {
  const request = base64Encode(toBinary(method.input, create(method.input, input)));
  const action = `/download/${method.parent.typeName}/${method.name}`;
  return signedIn(() => submit(action, request, signal));
}

async function submit(action: string, request: string, signal?: AbortSignal): Promise<void> {
  const id = String(crypto.getRandomValues(new Uint32Array(1))[0]);
  const target = `tagma_download_${id}`;
  const frame = Object.assign(document.createElement("iframe"), { name: target });
  const form = Object.assign(document.createElement("form"), { method: "post", action, target });
  for (const [name, value] of Object.entries({ id, request })) {
    form.append(Object.assign(document.createElement("input"), { type: "hidden", name, value }));
  }
  const holder = Object.assign(document.createElement("div"), { hidden: true });
  holder.append(frame, form);
  document.body.append(holder);
  try {
    form.submit();
    await started(frame, signal);
    setTimeout(() => holder.remove(), HAND_OVER_MS);
  } catch (error) {
    holder.remove();
    throw error;
  }
}

/** A file sets a cookie with the frame's name and loads nothing. Only an error loads a document. */
function started(frame: HTMLIFrameElement, signal?: AbortSignal): Promise<void> {
  let timer: number;
  return new Promise<void>((resolve, reject) => {
    frame.addEventListener("load", () => {
      const page = frame.contentDocument;
      if (page?.URL !== "about:blank") reject(errorOf(page));
    });
    timer = window.setInterval(() => {
      if (signal?.aborted) reject(ConnectError.from(signal.reason, Code.Canceled));
      if (document.cookie.includes(`${frame.name}=`)) resolve();
    }, POLL_MS);
  }).finally(() => clearInterval(timer));
}

/** The browser's own error page, for a server that cannot be reached, is not readable. */
function errorOf(page: Document | null): ConnectError {
  if (!page) return ConnectError.from(new TypeError("the server cannot be reached"));
  const text = page.body.textContent ?? "";
  const fallback = new ConnectError(text.trim().slice(0, 200), Code.Unknown);
  try {
    return errorFromJson(JSON.parse(text), undefined, fallback);
  } catch {
    return fallback;
  }
}
