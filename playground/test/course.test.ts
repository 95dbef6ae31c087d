// Steps through every lesson by keyboard, and checks the layout of each screen.
//
// COURSE names another folder than the site's, LESSONS a pattern for their ids, and SCREENSHOTS a folder for a picture of each screen.

import assert from "node:assert/strict";
import { mkdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import type { Page } from "puppeteer-core";

import { startBrowser, type BrowserName, type Preferences } from "./browsers";
import { countControls, layoutFaults, missingHighlights } from "./layout";

const { COURSE, LESSONS = "", SCREENSHOTS, CARGO_TARGET_DIR = "target" } = process.env;
const course = resolve(COURSE ?? resolve("..", CARGO_TARGET_DIR, "site"));
const all = [...readFileSync(join(course, "index.html"), "utf8").matchAll(/href="lesson-([\w-]+)\.html"/g)].map(([, id]) => id);
const lessons = all.filter((id) => new RegExp(LESSONS).test(id));
const [PROJECTOR, PHONE] = [{ width: 1280, height: 720 }, { width: 375, height: 667 }];

async function withPage(name: BrowserName, preferences: Preferences, viewport: typeof PHONE, use: (page: Page) => Promise<void>): Promise<void> {
  const browser = await startBrowser(name, preferences);
  try {
    const page = await browser.newPage();
    const errors: unknown[] = [];
    page.on("pageerror", (error) => errors.push(error));
    await page.setViewport(viewport);
    await use(page);
    assert.deepEqual(errors, []);
  } finally {
    await browser.close();
  }
}

async function open(page: Page, id: string, hash = ""): Promise<void> {
  await page.goto("about:blank");
  await page.goto(pathToFileURL(join(course, `lesson-${id}.html`)).href + hash);
  await page.waitForSelector("#replay[data-ready=yes]");
}

async function next(page: Page): Promise<void> {
  await page.keyboard.press("ArrowRight");
  await page.waitForSelector("#replay[data-ready=yes]");
}

const state = (page: Page): Promise<string> => page.evaluate(() => document.querySelector<HTMLElement>(".theatre")?.dataset["state"] ?? "summary");
const caption = (page: Page): Promise<string | null> => page.$eval(".caption", (box) => box.textContent);

/** Returns the faults of every screen of a lesson. */
async function walk(page: Page, id: string, folder: string): Promise<string[]> {
  await open(page, id);
  const controls = await page.evaluate(countControls);
  const faults = controls > 8 ? [`${id} opens with ${controls} controls`] : [];
  for (let screen = 1; screen < 60; screen++) {
    const now = await state(page);
    const found = await page.evaluate(layoutFaults, page.viewport()!.width === PROJECTOR.width);
    if (now === "moving") found.push("it moves despite reduced motion");
    if (now === "still") found.push(...(await page.evaluate(missingHighlights)).map((name) => `${name} is not highlighted`));
    if (now === "still" && (await caption(page))!.startsWith("Not in this run")) found.push("the step did not occur");
    faults.push(...found.map((fault) => `${id}, screen ${screen}: ${fault}`));
    if (SCREENSHOTS) {
      mkdirSync(join(SCREENSHOTS, folder), { recursive: true });
      await page.screenshot({ path: `${join(SCREENSHOTS, folder, id)}-${String(screen).padStart(2, "0")}.png`, fullPage: folder === "phone" });
    }
    if (now === "summary") return faults;
    await next(page);
  }
  return [...faults, `${id} does not end`];
}

for (const [folder, name, isDark, viewport] of [["light", "chromium", false, PROJECTOR], ["dark", "firefox", true, PROJECTOR], ["phone", "chromium", false, PHONE]] as const) {
  test(`every screen is legible: ${folder}, in ${name}`, () =>
    withPage(name, { isDark, reducesMotion: true }, viewport, async (page) => {
      const faults: string[] = [];
      for (const id of lessons) faults.push(...(await walk(page, id, folder)));
      assert.deepEqual(faults, []);
    }));
}

test("the layout check finds overlapping, clipped and hidden parts", () =>
  withPage("chromium", {}, PROJECTOR, async (page) => {
    await open(page, "raft-elections");
    await page.evaluate(() => {
      const [first, second] = document.querySelectorAll(".card text.name");
      first.after(first.cloneNode(true));
      second.setAttribute("x", "-40");
      document.querySelector<HTMLElement>(".transport")!.style.translate = "0 200px";
      document.querySelector(".highlighted")!.classList.remove("highlighted");
    });
    const faults = (await page.evaluate(layoutFaults, true)).join("\n");
    for (const expected of [/overlap: n1 and n1/, /clipped: n2/, /off screen: Next/]) assert.match(faults, expected);
    assert.deepEqual(await page.evaluate(missingHighlights), ["n1"]);
  }));

test("the course has twelve lessons, and Figure 8 with its fix takes at most 12 presses of Next", () =>
  withPage("chromium", { reducesMotion: true }, PROJECTOR, async (page) => {
    assert.equal(all.length, 12);
    await open(page, "raft-logs", "#2");
    let presses = 0;
    for (; (await state(page)) !== "summary"; presses++) await next(page);
    assert.ok(presses > 5 && presses <= 12, `${presses} presses`);
  }));

for (const name of ["chromium", "firefox"] as const) {
  test(`Next animates, Play pauses, questions are marked, and the diagram is one key away, in ${name}`, () =>
    withPage(name, {}, PROJECTOR, async (page) => {
      const timer = (): Promise<number> => page.$eval('.card[data-node="1"] .fill.timer', (bar) => bar.getBoundingClientRect().width);
      await open(page, "raft-elections");
      const full = await timer();
      await page.keyboard.press("ArrowRight");
      assert.equal(await state(page), "moving");
      await page.waitForSelector(".theatre[data-state=still]");
      assert.ok((await timer()) < full / 2, "the timer has run down");
      await page.keyboard.press(" ");
      assert.equal(await page.$eval("[data-act=play]", (button) => button.textContent), "Pause");
      await page.keyboard.press(" ");
      assert.equal(await page.$eval("[data-act=play]", (button) => button.textContent), "Play");
      for (const [key, verdict] of [["1", /^✗ The answer is “Nobody”/], ["3", /^✓ Correct/]] as const) {
        await page.keyboard.press("ArrowRight");
        assert.equal(await state(page), "asking");
        assert.doesNotMatch((await caption(page))!, /split/);
        await page.keyboard.press(key);
        assert.match((await caption(page))!, verdict);
        await page.keyboard.press("ArrowLeft");
      }
      await page.keyboard.press("d");
      await page.waitForSelector(".space-time", { visible: true });
      await page.keyboard.press("p");
      await page.waitForSelector(".scene .card", { visible: true });
    }));
}
