// Drives the labs' page in a browser, and runs the files that it downloads with the native binary.

import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { basename, delimiter, extname, join } from "node:path";

import { launch, type Page } from "puppeteer-core";

import type { Language } from "../src/lab/messages";
import { encodeLink } from "../src/link";
import { native, site } from "./site";

const TYPES: Record<string, string> = { ".html": "text/html", ".js": "text/javascript", ".css": "text/css" };
const BROWSERS = { chromium: { browser: "chrome", args: ["--no-sandbox", "--disable-gpu"] }, "firefox-esr": { browser: "firefox", args: [] } } as const;
/** Whether to run every case, instead of a sample. */
export const isComplete = process.env["REHEARSAL_LABS"] === "all";
const TIMEOUT_MS = isComplete ? 1_800_000 : 300_000;
export type BrowserName = keyof typeof BROWSERS;

interface Result {
  id: string;
  verdict: string;
  feedback: string;
}

/** Interpreters format stack traces differently. */
const withoutStderr = ({ id, verdict, feedback }: Result): Result => ({ id, verdict, feedback: feedback.replaceAll(/\nstderr: .*/g, "") });

export class LabPage {
  /** The path of every request that the server has received, including WebSocket upgrades. */
  readonly requests: string[] = [];
  readonly folder = mkdtempSync(join(tmpdir(), "labs-"));
  page!: Page;
  origin = "";
  private lab = "";
  private readonly server = createServer(({ url }, response) => {
    this.requests.push(url!);
    const file = join(site, basename(url!));
    if (existsSync(file)) response.writeHead(200, { "content-type": TYPES[extname(file)] ?? "application/gzip" }).end(readFileSync(file));
    else response.writeHead(404).end();
  });

  async start(name: BrowserName): Promise<void> {
    await once(this.server.listen(0, "127.0.0.1"), "listening");
    this.origin = `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
    const executablePath = process.env["PATH"]!.split(delimiter).map((folder) => join(folder, name)).find(existsSync) ?? assert.fail(`${name} is not on the PATH`);
    const { browser, args } = BROWSERS[name];
    const launched = await launch({ browser, args: [...args], executablePath, protocolTimeout: TIMEOUT_MS, defaultViewport: { width: 1280, height: 720 } });
    this.page = await launched.newPage();
    this.page.setDefaultTimeout(TIMEOUT_MS);
    await this.load("");
  }

  async stop(): Promise<void> {
    await this.page.browser().close();
    this.server.close();
    rmSync(this.folder, { recursive: true });
  }

  async nextRequest(): Promise<void> {
    await once(this.server, "request", { signal: AbortSignal.timeout(TIMEOUT_MS) });
  }

  async load(hash: string): Promise<void> {
    await this.page.goto("about:blank");
    await this.page.goto(`${this.origin}/course/lab.html${hash}`);
    await this.idle();
  }

  /** Opens a program as a shared link does, but without reloading the page. */
  async open(lab: string, language: Language, text: string): Promise<void> {
    this.lab = lab;
    const packed = new URLSearchParams(await encodeLink({ name: "", text, point: 1 })).get("text");
    await this.page.evaluate((hash) => {
      document.getElementById("shared")!.hidden = true;
      history.replaceState(null, "", "#");
      location.hash = hash;
    }, `lab=${lab}&language=${language}&text=${packed}`);
    await this.page.waitForSelector("#shared:not([hidden])");
  }

  text(selector: string): Promise<string> {
    return this.page.$eval(selector, (element) => element.textContent!);
  }

  async idle(): Promise<void> {
    await this.page.waitForFunction(() => document.body.dataset["state"] === "ready", { polling: 200 });
  }

  /** Clicks a button, waits for its action, and returns the error message or else the status. */
  async press(selector: string): Promise<string> {
    await this.page.click(selector);
    await this.idle();
    return (await this.text("#notice")) || this.text("#status");
  }

  /** Saves the file that a button offers, and returns its path. */
  async download(selector: string): Promise<string> {
    const [name, text] = await this.page.$eval(selector, (button) => {
      let blob: Blob;
      URL.createObjectURL = (offered): string => ((blob = offered as Blob), "");
      return new Promise<string[]>((resolve) => {
        HTMLAnchorElement.prototype.click = async function (): Promise<void> {
          resolve([this.download, await blob.text()]);
        };
        (button as HTMLElement).click();
      });
    });
    writeFileSync(join(this.folder, name), text);
    return join(this.folder, name);
  }

  /** Presses Check, compares each task with `rehearsal grade`, and returns the score. */
  async check(): Promise<string> {
    const status = await this.press("#check");
    const shown = await this.page.$$eval("#tasks form", (cards) =>
      cards.map((card) => ({ id: card.querySelector("h2")!.textContent!, verdict: card.dataset["verdict"]!, feedback: card.querySelector("pre")!.textContent! })),
    );
    const output = native("grade", this.lab, await this.download("#download"), "--json", "--out", join(this.folder, "grades"));
    const [{ tasks, score, max_score: max }] = (JSON.parse(output) as { students: { tasks: Result[]; score: number; max_score: number }[] }).students;
    assert.deepEqual([status, shown.map(withoutStderr)], [`${score}/${max} points`, tasks.map(withoutStderr)]);
    return status;
  }

  /** Presses a task's Run or Shrink, compares the digest with `rehearsal run`, and returns the scenario's path. */
  async run(task: string, button: "run" | "shrink" = "run"): Promise<string> {
    await this.page.click("#show-tasks");
    const status = await this.press(`#task-${task} .${button}`);
    assert.match(status, /digest/);
    const scenario = await this.download("#download-scenario");
    const output = native("run", scenario, "--bin", await this.download("#download"), "--json", "--no-trace", "--out", join(this.folder, "runs"));
    const { verdict, digest } = JSON.parse(output) as { verdict: string; digest: string };
    assert.equal(status, `${basename(scenario, ".toml")}: ${verdict}, digest ${digest}`);
    return scenario;
  }
}
