// A report in a real browser: every button does what it says, and how long it takes.
// `npm run clicks -- results/raft-leader-crash/latest/report.html`

import assert from "node:assert/strict";
import { existsSync, readFileSync, statSync } from "node:fs";
import { delimiter, dirname, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";

import { chromium, type Page } from "playwright-core";

function browser(): string | undefined {
  const folders = (process.env["PATH"] ?? "").split(delimiter);
  return folders.flatMap((folder) => ["chromium", "chromium-browser", "google-chrome"].map((name) => join(folder, name))).find(existsSync);
}

const file = process.argv[2];
const executablePath = browser();
if (!file) throw new Error("which report? name its file");
if (!executablePath) {
  console.log("skipped: Chromium is not installed");
  process.exit(process.env["CI"] ? 1 : 0);
}

const address = pathToFileURL(resolve(file)).href;
const running = await chromium.launch({ executablePath, args: ["--no-sandbox", "--disable-gpu"] });
const page = await running.newPage({ viewport: { width: 1600, height: 1000 } });
const wrong: string[] = [];
page.on("pageerror", (error) => wrong.push(String(error)));
page.on("request", (request) => {
  if (!/^(file|data|blob):/.test(request.url())) wrong.push(`asked the network for ${request.url()}`);
});

// How long the page computes, whatever else the machine does.
const session = await page.context().newCDPSession(page);
await session.send("Performance.enable", { timeDomain: "threadTicks" });
async function computed(): Promise<number> {
  const { metrics } = await session.send("Performance.getMetrics");
  return metrics.find(({ name }) => name === "TaskDuration")!.value * 1_000;
}

/** Opens the report; gives back how long the page computed until the first picture. */
async function open(hash = ""): Promise<number> {
  await page.goto("about:blank");
  const before = await computed();
  await page.goto(address + hash);
  await page.waitForSelector("#replay[data-ready=yes]");
  const after = await computed();
  // A narrated run opens on the stage, which the playground's tests cover.
  if (await page.$("#replay.staged")) await page.click(".theatre [data-does=diagram]");
  return after >= before ? after - before : after;
}

const place = (from: Page) => from.evaluate(() => document.querySelector(".replay .told time")!.textContent + location.hash);
const press = (does: string) => page.click(`[data-does="${does}"]:visible`);

/** Presses a button and sees that it changed the place. */
async function moves(does: string): Promise<void> {
  const before = await place(page);
  await press(does);
  assert.notEqual(await place(page), before, `${does} did nothing`);
}

const opened = [await open(), await open(), await open()].sort((a, b) => a - b)[1]!;
const all = await page.$$eval("[data-does]:visible", (buttons) => buttons.filter((of) => !(of as HTMLButtonElement).disabled).map((of) => (of as HTMLElement).dataset["does"]!));
const tried = new Set<string>();
if (!(await page.$(".theatre *"))) assert.equal(await page.$(".shared-cursor[x1]"), null, "plots show a cursor that nobody moved");
const jumps = ["back", "step", ...all.filter((does) => does.startsWith("next-")), "violation"].filter((does) => all.includes(does));
for (const does of jumps) {
  // A report may open at the end of its run.
  await press("back");
  await press("back");
  await moves(does);
  tried.add(does);
}
assert.equal((await page.$$(".cursor-label")).length, (await page.$$(".shared-cursor")).length, "a cursor has no label");
for (const does of ["in", "out"]) {
  await moves(does);
  tried.add(does);
}
const pressed = (does: string) => page.getAttribute(`[data-does=${does}]`, "aria-pressed");
for (const does of ["true", "order", "stretched"]) {
  await press(does);
  assert.equal(await pressed(does), "true");
  tried.add(does);
}
const shown = () => page.$eval(".diagram svg", (svg) => svg.outerHTML);
await press("filters");
for (const box of await page.$$(".filters input")) {
  const before = await shown();
  await box.click();
  await box.click();
  assert.equal(await shown(), before, "a filter that is turned on and off again changes nothing");
}
const few = await shown();
await page.click(".cluster [data-node='0'] >> nth=0");
assert.ok(await page.textContent("aside > .state h3"), "nothing tells what a node shows");
await press("filters");
tried.add("filters");
assert.ok(few.length > 0);
// From the start: at its end a run has nothing to play.
await page.click(".overview", { position: { x: 3, y: 9 } });
// The page pauses itself at its first step, so that a slow test cannot miss the end of the run.
const states = await page.$eval("[data-does=play]:visible", async (button: HTMLElement) => {
  const time = () => document.querySelector(".replay .told time")!.textContent;
  const start = time();
  button.click();
  while (time() === start && button.ariaPressed === "true") await new Promise(requestAnimationFrame);
  const playing = button.ariaPressed;
  button.click();
  return [playing, button.ariaPressed];
});
assert.deepEqual(states, ["true", "false"]);
tried.add("play");
await press("full");
assert.equal(await page.$eval("#replay", (section) => Math.round(section.getBoundingClientRect().height)), 1000);
await page.keyboard.press("ArrowRight");
assert.ok(await page.$("#replay.full.staged"), "Present shows the stage");
await page.keyboard.press("Escape");
assert.equal(await page.$("#replay:is(.full, .staged)"), null);
tried.add("full");
assert.deepEqual(all.filter((does) => !tried.has(does)), [], "buttons that nobody tried");

// The steps that led here are places to go to as well.
await press("back");
const reason = await page.$(".told ol button");
if (reason) {
  const before = await place(page);
  await reason.click();
  assert.notEqual(await place(page), before, "a reason leads nowhere");
}

// With all filters off, every lost message has its cross in one window.
const WINDOWS = 60;
await press("filters");
await page.check(".filters [data-idle]");
const crosses = await page.evaluate(async (windows) => {
  const end = JSON.parse(document.querySelector(".run-facts")!.textContent!).end_ns + 1;
  let sum = 0;
  for (let i = 0; i < windows; i++) {
    const drawn = new Promise((then) => window.addEventListener("hashchange", then, { once: true }));
    const [from, to] = [i, i + 1].map((edge) => Math.round((end * edge) / windows));
    location.hash = `#from=${from}&to=${to}`;
    await drawn;
    for (const path of document.querySelectorAll<SVGElement>(".diagram .crosses")) sum += Number(path.dataset["count"]);
  }
  return sum;
}, WINDOWS);
const facts = join(dirname(resolve(file)), "run.json");
if (existsSync(facts)) {
  const { messages } = JSON.parse(readFileSync(facts, "utf8")) as { messages: { dropped: Record<string, number> } };
  const dropped = Object.values(messages.dropped).reduce((sum, count) => sum + count, 0);
  assert.equal(crosses, dropped, "crosses, and messages that were dropped");
}

// A link opens the same place again, and says so where it leads into another run.
await press("step");
const hash = await page.evaluate(() => location.hash);
const told = await place(page);
await open(hash);
assert.equal(await place(page), told);
await open(hash.replace(/run=\w{4}/, "run=beef"));
assert.match((await page.textContent(".replay .other:not([hidden])")) ?? "", /another run/);

// In a narrow window nothing leaves the page, text can be read, and numbers stay whole.
await page.setViewportSize({ width: 400, height: 800 });
const narrow = await page.evaluate(() => {
  const { scrollWidth, clientWidth } = document.documentElement;
  const found = scrollWidth > clientWidth ? [`the page is ${scrollWidth} wide`] : [];
  for (const text of document.querySelectorAll<SVGTextElement>("svg.chart text")) {
    const { a, b } = text.getScreenCTM()!;
    const size = parseFloat(getComputedStyle(text).fontSize) * Math.hypot(a, b);
    if (size < 8.5) found.push(`${size.toFixed(1)} px: ${text.textContent}`);
  }
  for (const cell of document.querySelectorAll("section:not(#replay) td")) {
    const range = document.createRange();
    range.selectNodeContents(cell);
    if (/^[\d.\s]+$/.test(cell.textContent!) && range.getClientRects().length > 1) found.push(`broken: ${cell.textContent}`);
  }
  return found;
});
assert.deepEqual(narrow, []);
await page.setViewportSize({ width: 1600, height: 1000 });

// Scrubbing through the whole run, a picture at every place.
await open();
const SCRUBS = 200;
const before = await computed();
await page.evaluate((count) => {
  const strip = document.querySelector(".overview")!;
  const box = strip.getBoundingClientRect();
  for (let i = 0; i < count; i++) {
    const at = { clientX: box.left + (box.width * (i + 0.5)) / count, clientY: box.top + 9, bubbles: true };
    strip.dispatchEvent(new PointerEvent("pointerdown", at));
    window.dispatchEvent(new PointerEvent("pointerup", at));
    void (document.querySelector(".diagram") as HTMLElement).offsetHeight;
  }
}, SCRUBS);
const scrub = ((await computed()) - before) / SCRUBS;
assert.deepEqual(wrong, []);
const copies = await page.$eval(".replay", (of) => (of as HTMLElement).dataset["copies"]);
const ms = (time: number) => `${time.toFixed(1)} ms`;
console.log(
  `${copies} messages, ${(statSync(file).size / 1e6).toFixed(2)} MB; it computes ${ms(opened)} until the first picture ` +
    `and ${ms(scrub)} for each place that one drags to; ${tried.size} buttons work, and ${crosses} messages are crossed out`,
);
await running.close();
