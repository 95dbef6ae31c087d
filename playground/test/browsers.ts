// Starts Debian's browsers.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";

import { launch, type Browser } from "puppeteer-core";

export type BrowserName = "chromium" | "firefox";

export interface Preferences {
  isDark?: boolean;
  reducesMotion?: boolean;
}

function program(...names: string[]): string {
  const paths = process.env["PATH"]!.split(delimiter).flatMap((folder) => names.map((name) => join(folder, name)));
  return paths.find(existsSync) ?? assert.fail(`${names[0]} is not on the PATH`);
}

export function startBrowser(name: BrowserName, { isDark = false, reducesMotion = false }: Preferences = {}): Promise<Browser> {
  if (name === "firefox") {
    const extraPrefsFirefox = { "layout.css.prefers-color-scheme.content-override": isDark ? 0 : 1, "ui.prefersReducedMotion": Number(reducesMotion) };
    return launch({ browser: "firefox", executablePath: program("firefox-esr", "firefox"), extraPrefsFirefox });
  }
  const args = ["--no-sandbox", "--disable-gpu", `--blink-settings=preferredColorScheme=${isDark ? 0 : 1}`, ...(reducesMotion ? ["--force-prefers-reduced-motion"] : [])];
  return launch({ executablePath: program("chromium"), args });
}
