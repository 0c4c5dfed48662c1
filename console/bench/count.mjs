// Measures the time from a click in the audience builder to the painted count, and prints it as JSON.
// `cargo xtask bench console` creates the data and runs this script.
//
//   node bench/count.mjs http://127.0.0.1:7780 [--tag NAME] [--with EXPR] [--clicks 200] [--pause-ms 600]
//
// Each click checks or unchecks a value of a category tag. The clicks follow a Gray code, so no
// audience repeats and no count comes from a cache. `--with` adds fixed conditions. For a server
// with authentication, set TAGMA_TOKEN.
import { execFileSync } from "node:child_process";
import { parseArgs } from "node:util";
import { chromium } from "playwright-core";

const WARM_UP = 5;

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    tag: { type: "string" },
    with: { type: "string" },
    clicks: { type: "string", default: "200" },
    "pause-ms": { type: "string", default: "600" },
  },
});
const [address] = positionals;
if (!address || !(Number(options.clicks) >= 1)) {
  console.error(
    "usage: node bench/count.mjs ADDRESS [--tag NAME] [--with EXPR] [--clicks N] [--pause-ms N]",
  );
  process.exit(2);
}
const headers = process.env.TAGMA_TOKEN
  ? { authorization: `Bearer ${process.env.TAGMA_TOKEN}` }
  : {};

async function call(method, request) {
  const response = await fetch(new URL(`/api/tagma.${method}`, address), {
    method: "POST",
    headers: { ...headers, "content-type": "application/json" },
    body: JSON.stringify(request),
  });
  if (!response.ok) throw new Error(`${method}: ${await response.text()}`);
  return await response.json();
}

/** The first category tag with enough values: one stays checked, and `bits` are switched. */
async function chooseTag(bits) {
  const { tags } = await call("tag.v1.TagService/List", {});
  const categories = tags
    .filter(({ kind, newest }) => kind === "category" && newest)
    .map(({ name }) => name);
  for (const tag of options.tag ? [options.tag] : categories) {
    const { values } = await call("insight.v1.InsightService/SuggestValues", {
      tag,
      limit: bits + 1,
    });
    if (values.length > bits) return { tag, first: values[0].value };
  }
  throw new Error(`${options.clicks} clicks need a category tag with ${bits + 1} values`);
}

/** Runs in the page: resolves to the milliseconds from the next click to the frame with its count. */
function watchNextClick() {
  const total = document.querySelector("[data-total]");
  window.measured = new Promise((resolve) => {
    function start({ timeStamp }) {
      const observer = new MutationObserver(() => {
        if (total.getAttribute("aria-busy") === "true") return;
        observer.disconnect();
        // A task that is queued in a frame callback runs after that frame is painted.
        requestAnimationFrame(() => setTimeout(() => resolve(performance.now() - timeStamp)));
      });
      observer.observe(total, { attributeFilter: ["aria-busy"] });
    }
    document.addEventListener("click", start, { capture: true, once: true });
  });
}

const clicks = Number(options.clicks) + WARM_UP;
const { tag, first } = await chooseTag(clicks.toString(2).length);
const expr = [`"${tag}" = '${first.replaceAll("'", "''")}'`, options.with]
  .filter(Boolean)
  .join(" AND ");
const { population } = await call("segment.v1.SegmentService/Count", { expr });
const executablePath = execFileSync("which", [process.env.TAGMA_CHROMIUM ?? "chromium"], {
  encoding: "utf8",
}).trim();
const browser = await chromium.launch({ executablePath, args: ["--disable-gpu"] });
try {
  const page = await browser.newPage({
    locale: "en-US",
    viewport: { width: 1440, height: 900 },
    extraHTTPHeaders: headers,
  });
  await page.goto(new URL(`/audience-builder#${new URLSearchParams({ expr })}`, address).href);
  await page.getByRole("button", { name: "Values:" }).first().click();
  const counted = page.locator('[data-total][aria-busy="false"] [data-count]');
  await counted.waitFor();
  const times = [];
  for (let step = 1; step <= clicks; step += 1) {
    // The pause is the user's: the waterfall and the example people load during it.
    await page.waitForTimeout(Number(options["pause-ms"]));
    await page.evaluate(watchNextClick);
    await page
      .getByRole("dialog")
      .getByRole("option")
      .nth(1 + Math.log2(step & -step))
      .click();
    times.push(await page.evaluate(() => window.measured));
    if ((await counted.count()) !== 1) throw new Error(`click ${step} gave no count`);
  }
  const sorted = times.slice(WARM_UP).sort((a, b) => a - b);
  const at = (share) => Number(sorted[Math.ceil(share * sorted.length) - 1].toFixed(1));
  const summary = { people: Number(population), tag, clicks: sorted.length };
  console.log(JSON.stringify({ ...summary, p50_ms: at(0.5), p95_ms: at(0.95), max_ms: at(1) }));
} finally {
  await browser.close();
}
