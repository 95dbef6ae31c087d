// The labs' page: isolation, cancelling, shared links, saved work and the keyboard.

import assert from "node:assert/strict";
import { basename, join } from "node:path";
import { after, before, describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { LabPage, isComplete, type BrowserName } from "./lab-page";
import { RIGHT, javascript, python } from "./lab-programs";
import { root } from "./site";

/** Tries each way to reach this test's own server, and logs when a new worker's attempts have ended. */
const leaks = (origin: string): string => `
  const attempt = (work) => { try { work(); console.error("started"); } catch { console.error("threw"); } };
  attempt(() => { const request = new XMLHttpRequest(); request.open("GET", "${origin}/leak-xhr", false); request.send(); });
  attempt(() => new WebSocket("${origin.replace("http", "ws")}/leak-socket"));
  attempt(() => new EventSource("${origin}/leak-events"));
  attempt(() => new FontFace("leak", "url(${origin}/leak-font)").load().catch(() => {}));
  attempt(() => (0, eval)('import("${origin}/leak-import")').catch(() => {}));
  attempt(() => new Worker("${origin}/leak-worker").addEventListener("error", (event) => event.preventDefault()));
  const nested = 'fetch("${origin}/leak-fetch", { mode: "no-cors" }).catch(() => {}); try { importScripts("${origin}/leak-script"); } catch {}';
  attempt(() => new Worker(URL.createObjectURL(new Blob([nested], { type: "text/javascript" }))));
`;

function isolation(labs: LabPage): void {
  const leaked = (): string[] => labs.requests.filter((path) => path.includes("leak"));

  test("opening the page or a shared program downloads no runtime and runs nothing", async () => {
    await labs.open("broadcast-lab", "python", "while True: pass");
    await labs.load(new URL(labs.page.url()).hash);
    await labs.page.evaluate(() => new Promise((resolve) => requestIdleCallback(() => resolve(null))));
    assert.equal(await labs.text(".cm-content"), "while True: pass");
    assert.deepEqual(labs.requests.filter((path) => path.includes("/lab-")), []);
    assert.equal(await labs.page.$("iframe"), null);
  });

  test("a program cannot reach the server, although the same code in a plain worker can", async () => {
    const { lab, language, text } = RIGHT[0];
    await labs.open(lab, language, text.replace("const RETRY_MS", `${leaks(labs.origin)}const RETRY_MS`));
    assert.match(await labs.press("#task-loss .run"), /^loss: pass/);
    const attempts = (await labs.text("#log")).match(/(?<=n1 {2})(started|threw)/g)!;
    // The last two attempts need `Worker`, which Node.js lacks.
    assert.deepEqual(attempts.slice(5), ["threw", "threw"]);
    assert.deepEqual(leaked(), []);
    assert.ok(!labs.requests.some((path) => path.includes("python")));

    await labs.page.goto(`${labs.origin}/course/lab.css`);
    await labs.page.evaluate((script) => void new Worker(URL.createObjectURL(new Blob([script], { type: "text/javascript" }))), leaks(labs.origin));
    const expected = ["xhr", "socket", "events", "import", "fetch", "script"].map((name) => `/leak-${name}`);
    while (!expected.every((path) => leaked().includes(path))) await labs.nextRequest();
    await labs.load("");
  });

  test("Cancel ends an endless loop, and the next program runs", async () => {
    const loops = [javascript("for (;;);"), ...(isComplete ? [python("while True: pass")] : [])];
    for (const { lab, language, text } of loops) {
      await labs.open(lab, language, text);
      await labs.page.click("#check");
      await labs.page.waitForFunction(() => document.getElementById("status")!.textContent!.startsWith("Checking"));
      // The sandbox gives no sign that the loop has begun. Cancel must also work before it has.
      await sleep(3000);
      assert.equal(await labs.press("#cancel"), "Cancelled");
      assert.equal(await labs.page.$("body > iframe"), null);
    }
    const { lab, language, text } = javascript('console.error("<b>%d</b>", 7); process.exit(3);');
    await labs.open(lab, language, text);
    await labs.run("loss");
    // A new action replaces one in progress.
    await labs.page.evaluate(() => document.getElementById("check")!.click());
    await labs.run("loss");
    assert.match(await labs.text("#log"), /^ +\d\.\d{3} s {2}n\d {2}<b>7<\/b>$/);
    const report = await (await labs.page.$("#report iframe"))!.contentFrame();
    assert.ok(await report.waitForSelector("#replay svg *"), "the replay runs in its frame");
  });
}

function savedWork(labs: LabPage): void {
  const firstLine = (): Promise<string> => labs.text(".cm-line");
  const type = async (text: string): Promise<void> => {
    await labs.page.focus(".cm-content");
    await labs.page.keyboard.type(text);
  };

  test("a shared program replaces saved work only on request", async () => {
    await labs.load("#lab=raft-lab&language=python");
    await type("#mine");
    await labs.open("raft-lab", "python", "#theirs");
    await type("#edited");
    await labs.load("#lab=raft-lab");
    assert.match(await firstLine(), /^#mine#!/);
    await labs.open("raft-lab", "python", "#theirs");
    labs.page.once("dialog", (dialog) => void dialog.dismiss());
    await labs.page.click("#keep-shared");
    await labs.load("#lab=raft-lab");
    assert.match(await firstLine(), /^#mine#!/);
    await labs.open("raft-lab", "python", "#theirs");
    labs.page.once("dialog", (dialog) => void dialog.accept());
    await labs.page.click("#keep-shared");
    await labs.load("#lab=raft-lab");
    assert.equal(await firstLine(), "#theirs");
  });

  test("opening a file selects its language", async () => {
    await labs.load("#lab=register-lab&language=python");
    await (await labs.page.$("input#file"))!.uploadFile(join(root, "examples/labs/broadcast.mjs"));
    await labs.page.waitForFunction(() => document.querySelector(".cm-content")!.textContent!.includes("Reliable broadcast"));
    assert.equal(basename(await labs.download("#download")), "node.mjs");
  });

  test("a bad link gets a message", async () => {
    for (const [hash, message] of [["#lab=<b>", /no lab named "<b>"/], ["#language=go", /no language named "go"/], ["#text=AAAA", /incomplete or damaged/]] as const) {
      await labs.load(hash);
      assert.match(await labs.text("#notice"), message);
    }
  });

  test("the keyboard checks a program and leaves the editor", async () => {
    const { keyboard } = labs.page;
    await labs.load("#lab=broadcast-lab&language=javascript");
    await type("throw 1;");
    await keyboard.down("Control");
    await keyboard.press("Enter");
    await keyboard.up("Control");
    await labs.idle();
    assert.equal(await labs.text("#status"), "0/3 points");
    await keyboard.press("Escape");
    await keyboard.press("Tab");
    for (let presses = 0; presses < 9 && !(await labs.page.$("#task-loss input:focus")); presses++) await keyboard.press("Tab");
    await keyboard.press("Enter");
    await labs.idle();
    assert.match(await labs.text("#status"), /^loss: fail, digest/);
    assert.ok(await labs.page.$("#show-run:focus"));
  });
}

for (const browser of ["chromium", "firefox-esr"] satisfies BrowserName[]) {
  describe(browser, () => {
    const labs = new LabPage();
    before(() => labs.start(browser));
    after(() => labs.stop());
    isolation(labs);
    savedWork(labs);
  });
}
