// Drives the built site in Chromium and compares its results with the native binary.

import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { basename, delimiter, extname, join } from "node:path";
import { after, afterEach, test } from "node:test";
import { gzipSync } from "node:zlib";

import { chromium } from "playwright-core";

import { encodeLink } from "../src/link";
import { startBrowser } from "./browsers";
import { library, native, site } from "./site";

const RAFT = 'protocol = "raft"\nduration = "4s"\ncluster = { servers = 3, clients = 0 }\nnetwork.latency = "10ms"\n';
const TYPES: Record<string, string> = { ".html": "text/html", ".js": "text/javascript", ".css": "text/css" };

let servedBytes = 0;
const server = createServer((request, response) => {
  const file = join(site, basename(request.url!));
  const body = readFileSync(file);
  servedBytes += (file.endsWith(".gz") ? body : gzipSync(body)).length;
  response.writeHead(200, { "content-type": TYPES[extname(file)] ?? "application/gzip" }).end(body);
});
await once(server.listen(0, "127.0.0.1"), "listening");
const home = `http://127.0.0.1:${(server.address() as AddressInfo).port}/course/playground.html`;

const executablePath = process.env["PATH"]!.split(delimiter).map((folder) => join(folder, "chromium")).find(existsSync) ?? assert.fail("chromium is not on the PATH");
const browser = await chromium.launch({ executablePath, args: ["--no-sandbox", "--disable-gpu"] });
const page = await browser.newPage({ viewport: { width: 1440, height: 900 }, permissions: ["clipboard-read", "clipboard-write"] });
page.setDefaultTimeout(120_000);
const folder = mkdtempSync(join(tmpdir(), "playground-"));
const errors: string[] = [];
page.on("pageerror", (error) => errors.push(String(error)));
page.on("console", (message) => message.type() === "error" && errors.push(message.text()));

afterEach(() => assert.deepEqual(errors.splice(0), []));
after(async () => {
  await browser.close();
  server.close();
  rmSync(folder, { recursive: true });
});

/** Waits for the run that an action starts, and returns the status line. */
async function status(action: Promise<unknown>): Promise<string> {
  await action;
  await page.waitForSelector("body:not([data-state=busy])");
  return page.innerText("#status");
}

async function openStage(hash: string): Promise<string> {
  await page.goto("about:blank");
  return status(page.goto(home + hash));
}

/** Opens a link, and leaves the stage for the diagram. */
async function open(hash: string): Promise<string> {
  const result = await openStage(hash);
  if (await page.isVisible(".theatre")) await page.click("[data-does=diagram]");
  return result;
}

/** Clicks a node on the stage, and an item of its menu. */
async function choose(node: number, item: string): Promise<string> {
  await page.click(`.card[data-node="${node}"]`);
  return status(page.locator("#menu").getByRole("button", { name: item, exact: true }).click());
}

const openText = async (text: string): Promise<string> => open(await encodeLink({ name: "scenario", text, point: 1 }));
const leaders = (): Promise<(string | null)[]> => page.$$eval(".spot.thick", (spots) => spots.map((spot) => spot.getAttribute("data-node")));

/** Clicks the timeline at a fraction of the run. */
async function seek(fraction: number): Promise<void> {
  const timeline = page.locator(".overview");
  await timeline.click({ position: { x: (await timeline.boundingBox())!.width * fraction, y: 10 } });
}

/** Downloads the scenario, checks that the native binary gives the displayed digest, and returns its metrics. */
async function runNatively(): Promise<Record<string, number>> {
  const [download] = await Promise.all([page.waitForEvent("download"), page.click("#download")]);
  const file = join(folder, download.suggestedFilename());
  await download.saveAs(file);
  const { digest, metrics } = JSON.parse(native("run", file, "--json", "--no-trace", "--out", folder)) as { digest: string; metrics: Record<string, number> };
  assert.equal(await page.innerText("#status"), `Digest ${digest}`, file);
  return metrics;
}

test("crash the leader, see a new one, and reproduce the run from its link and its file", async (context) => {
  const started = Date.now();
  const original = await open("#scenario=raft/leader-crash");
  const opened = Date.now();
  native("run", "raft/leader-crash", "--out", folder);
  context.diagnostic(`first scenario: ${servedBytes} bytes, ${opened - started} ms in Chromium, ${Date.now() - opened} ms natively`);
  await seek(0.1);
  const [leader] = await leaders();
  await page.click(".spot.thick");
  const crashed = await status(page.click("#crash"));
  assert.notEqual(crashed, original);
  assert.equal(await page.getAttribute(".spot.down", "data-node"), leader);
  assert.deepEqual(await leaders(), []);
  await seek(0.2);
  const elected = await leaders();
  assert.equal(elected.length, 1);
  assert.notEqual(elected[0], leader);

  assert.equal(await status(page.click("#undo")), original);
  assert.equal(await status(page.click("#redo")), crashed);
  await page.click("#share");
  await page.getByText("Link copied").waitFor();
  assert.equal(await open(new URL(await page.evaluate(() => navigator.clipboard.readText())).hash), crashed);
  assert.deepEqual(await leaders(), elected);
  assert.equal((await runNatively())["crashes"], 2);
});

test("one scenario of every protocol has the native digest and needs at most 3 MB compressed", async (context) => {
  const protocols = (JSON.parse(native("list", "protocols", "--json")) as { name: string }[]).filter(({ name }) => !name.startsWith("maelstrom"));
  assert.ok(protocols.length > 20);
  let largest = 0;
  for (const { name } of protocols) {
    const scenarios = library.filter(({ protocol }) => protocol === name);
    const scenario = scenarios.find((one) => one.name.endsWith("/explore")) ?? scenarios[0] ?? assert.fail(`${name} has no scenario`);
    servedBytes = 0;
    await open(`#scenario=${scenario.name}`);
    largest = Math.max(largest, servedBytes);
    await runNatively();
  }
  context.diagnostic(`${protocols.length} protocols; the largest download has ${largest} bytes`);
  assert.ok(largest > 0 && largest <= 3e6, "lower PROTOCOLS_PER_MODULE");
});

test("node and link faults start and end at the cursor", async () => {
  await openText(`${RAFT}heal = "3.5s"`);
  await seek(0.95);
  assert.ok(await page.isDisabled("#crash"));
  await page.selectOption("#node", "n2");
  for (const [index, button] of ["Crash", "Restart", "Suspend", "Resume", "Isolate"].entries()) {
    await seek(0.2 + index / 10);
    await status(page.getByRole("button", { name: button, exact: true }).click());
  }
  await page.selectOption("#node", "n1");
  await status(page.selectOption("#cut", "n3"));
  assert.equal(await page.locator(".cut-link").count(), 3);
  const { messages_cut: cut } = await runNatively();
  await seek(0.7);
  await status(page.click("#reconnect"));
  assert.ok(await page.isDisabled("#reconnect"));
  assert.equal(await page.locator(".cut-link").count(), 0);
  const metrics = await runNatively();
  assert.deepEqual(["crashes", "restarts", "pauses", "partitions", "faults_missed"].map((name) => metrics[name]), [1, 1, 1, 2, 0]);
  assert.ok(metrics["messages_cut"] > 0 && metrics["messages_cut"] < cut);
});

test("Present mode shows the verdict and can undo a fault", async () => {
  const original = await openText(`${RAFT}[[expect]]\nmetric.elections = { max = 1 }`);
  await seek(0.5);
  const [leader] = await leaders();
  assert.ok(await page.isHidden("#present-undo"));
  await page.getByRole("button", { name: "Present" }).click();
  await choose(Number(leader), "Crash");
  assert.match(await page.innerText("#present-verdict"), /fail/);
  assert.equal(await status(page.click("#present-undo")), original);
  assert.match(await page.innerText("#present-verdict"), /pass/);
});

test("on the stage, a node offers its faults and a request, also by keyboard", async () => {
  await openStage("");
  await page.fill(".transport input", "200");
  assert.equal(await page.locator(".card:not(.thick) .fill.timer").count() >= 4, true, "every follower has a timer");
  await choose(0, "Isolate");
  assert.ok((await page.locator(".scene .cut").count()) > 0);
  await page.focus('.card[data-node="5"]');
  await page.keyboard.press("Enter");
  await page.locator("#menu").getByRole("button", { name: "Request: put", exact: true }).focus();
  await status(page.keyboard.press("Enter"));
  assert.match(await page.innerText(".cm-content"), /\[\[request\]\]\s+at = "2\.\d+s"\s+client = "client1"\s+operation = "put"/);
  assert.equal((await runNatively())["partitions"], 1);
});

test("an edit marks the steps that no longer occur", async () => {
  await openStage("#scenario=course/random-timeouts");
  assert.ok(await page.isHidden("#notice"));
  await choose(3, "Crash");
  assert.match(await page.innerText("#notice"), /step 2 did not occur/);
  await page.click("[data-act=next]");
  if (!(await page.innerText(".caption")).startsWith("Not in")) await page.click("[data-act=next]");
  assert.match(await page.innerText(".caption"), /^Not in this run/);
});

test("the site opens on the course, which needs no engine and leads to the search", async () => {
  const requested: string[] = [];
  page.on("request", (request) => requested.push(basename(request.url())));
  await page.goto(home.replace("playground", "index"));
  await page.getByRole("link", { name: "Raft elections" }).click();
  await page.waitForSelector(".card");
  assert.deepEqual(requested, ["index.html", "lesson-raft-elections.html"]);
  await page.getByRole("link", { name: "Course" }).click();
  await status(page.getByRole("link", { name: "All scenarios" }).click());
  await page.keyboard.type("no such words");
  assert.equal(await page.locator("#matches button").count(), 0);
  await page.fill("#query", "UNCLEAN-election kafka");
  await page.keyboard.press("Enter");
  await page.waitForSelector("[data-state=ready] h1:has-text('nclean')");
});

test("Firefox runs a scenario with the native digest", async () => {
  const firefox = await startBrowser("firefox");
  try {
    const tab = await firefox.newPage();
    await tab.goto(`${home}#scenario=course/raft-replication`);
    const ready = (): Promise<string | null> => tab.waitForSelector("[data-state=ready] #status", { timeout: 120_000 }).then((line) => line!.evaluate((one) => one.textContent));
    const { digest } = JSON.parse(native("run", "course/raft-replication", "--json", "--out", folder)) as { digest: string };
    assert.equal(await ready(), `Digest ${digest}`);
    await tab.click('.card[data-node="1"]');
    await tab.click("#menu button");
    assert.notEqual(await ready(), `Digest ${digest}`);
  } finally {
    await firefox.close();
  }
});

test("a link to a missing matrix point gets a notice", async () => {
  await open(await encodeLink({ name: "scenario", text: `${RAFT}matrix."network.loss" = [0, 0.1]`, point: 3 }));
  assert.equal(await page.innerText("#notice"), "The matrix has no point 3, so point 1 is shown.");
});

test("fire an election timer and drop one of the vote requests", async () => {
  await openText(RAFT);
  await seek(0.5);
  await page.click(".spot:not(.thick)");
  await status(page.selectOption("#fire", "Election"));
  assert.equal(await page.locator(".spot.hatched").count(), 1);
  await open(`#t=0.105&from=0&to=200000000&${(await encodeLink({ name: "scenario", text: `${RAFT}fault = [{ at = "100ms", fire = { nodes = "n2", timer = "Election" } }]`, point: 1 })).slice(1)}`);
  await page.click(".dot-message");
  assert.match(await page.innerText("#drop"), /^Drop n2→n1 RequestVote/);
  await status(page.click("#drop"));
  assert.equal((await runNatively())["messages_lost"], 1);
});

test("a click keeps the matrix point and the inherited faults", async () => {
  const text = 'extends = "figure-8.toml"\nmatrix."disk.sync_latency" = ["1ms", "2ms"]\n';
  const first = await open(await encodeLink({ name: "raft/idle", text, point: 1 }));
  assert.notEqual(await status(page.selectOption("#point", "2")), first);
  const { crashes } = await runNatively();
  await seek(0.95);
  await page.click(".spot.thick");
  await status(page.click("#crash"));
  assert.equal((await runNatively())["crashes"], crashes + 1);
  assert.match(await page.innerText("h1"), /2ms/);
});

test("a planted bug fails its scenario, and a search finds a failing seed", async () => {
  await open("#scenario=raft/figure-8");
  await status(page.selectOption("#bug", "older-term-counted"));
  assert.ok(await page.isVisible(".badge.fail"));
  await status(page.selectOption("#bug", ""));
  assert.ok(await page.isHidden(".badge.fail"));
  await openText(`${RAFT}network.loss = 0.2\n[[expect]]\nmetric.elections = { max = 1 }`);
  await status(page.click("#search"));
  assert.ok(await page.isVisible(".badge.fail"));
  assert.notEqual(await page.inputValue("#seed"), "1");
});

test("errors are underlined, and Back restores the edited text", async () => {
  await openText(`# é😀\r\n${RAFT}`);
  await page.press(".cm-content", "Control+End");
  assert.equal(await status(page.keyboard.type("sede = 3")), "The scenario has errors");
  assert.equal(await page.innerText(".cm-lintRange-error"), "sede");
  assert.match(await page.innerText("#problems"), /`seed`/);
  await page.click("#scenario");
  await page.click("#matches [value='raft/idle']");
  await page.waitForSelector("[data-state=ready]");
  await page.goBack();
  assert.equal(await page.innerText(".cm-lintRange-error"), "sede");
});

test("a long run shows progress and can be cancelled", async () => {
  const original = await openText(RAFT);
  await page.fill(".cm-content", RAFT.replace('"4s"', '"300d"'));
  await page.waitForFunction(() => document.querySelector("progress")!.value > 0);
  assert.equal(await status(page.getByRole("button", { name: "Cancel" }).click()), "Cancelled");
  assert.equal(await status(page.click("#undo")), original);
});

test("text from a link stays text", async () => {
  const markup = '</script></title>"><b id="markup">';
  await openText(`title = '${markup}'\n${RAFT}`);
  assert.equal(await page.innerText("h1"), markup);
  const step = `[[step]]\nask = '${markup}'\nchoices = ['${markup}', "b"]\nanswer = '${markup}'\nsay = '${markup}'\nstate.n1.rank = "follower"\n`;
  await openStage(await encodeLink({ name: "scenario", text: `# ${markup}\n${RAFT}${step}${step.replace('"follower"', `'${markup}'`)}`, point: 1 }));
  for (const control of ["[data-choice='1']", "[data-act=next]", "[data-does=window]:visible"]) {
    assert.ok((await page.innerText(".caption")).includes(markup));
    assert.equal(await page.locator("#markup").count(), 0);
    await page.click(control);
  }
  await openText(`'${markup}' = 1\n${RAFT}`);
  assert.ok((await page.innerText("#problems")).includes(markup));
  await open(`#scenario=${encodeURIComponent(markup)}`);
  assert.ok((await page.innerText("#notice")).includes(markup));
});

test("a file opens in UTF-8 and UTF-16, and other encodings are rejected", async () => {
  const expected = await openText(RAFT);
  for (const encoding of ["utf8", "utf16le"] as const) {
    await openText("");
    await page.setInputFiles("#file", { name: "a.toml", mimeType: "text/plain", buffer: Buffer.from(`\ufeff${RAFT.replaceAll("\n", "\r\n")}`, encoding) });
    assert.equal(await page.innerText("[data-state=ready] #status"), expected);
  }
  await page.setInputFiles("#file", { name: "a.toml", mimeType: "text/plain", buffer: Buffer.from(`# é\n${RAFT}`, "latin1") });
  assert.match(await page.innerText("#notice:visible"), /a.toml is not UTF-8/);
});
