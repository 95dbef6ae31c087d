// Compares the browser labs with the native binary. `REHEARSAL_LABS=all` runs every case in both browsers.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";

import { LabPage, isComplete, type BrowserName } from "./lab-page";
import { BROKEN, REFUSED, RIGHT, STARTERS, STYLES, WRONG, javascript, python, type Program } from "./lab-programs";
import { native } from "./site";

/** Compares each task's grade, and the digest of its failing or else its first seed. */
async function compare(labs: LabPage, { lab, language, text }: Program): Promise<number[]> {
  await labs.open(lab, language, text);
  const score = await labs.check();
  const tasks = await labs.page.$$eval("#tasks h2", (headings) => headings.map((heading) => heading.textContent!));
  for (const task of isComplete ? tasks : tasks.slice(0, 1)) await labs.run(task);
  return score.match(/\d+/g)!.map(Number);
}

function grades(labs: LabPage, right: Program[], wrong: Program[]): void {
  for (const program of [...right, ...wrong].toSorted((a, b) => a.language.localeCompare(b.language))) {
    test(`${program.name} gets the native grade and digests`, async () => {
      const [score, max] = await compare(labs, program);
      assert.equal(score === max, right.includes(program), `${score}/${max}`);
    });
  }
}

function failures(labs: LabPage): void {
  const hung: [Program, RegExp][] = [javascript('console.error("stuck"); for (;;);'), python('print("stuck", file=sys.stderr)\n        while True: pass')].map((program) => [program, /hung: it looped[^]*stderr: stuck/]);
  for (const language of ["javascript", "python"]) {
    for (const [program, reason] of [...BROKEN, ...hung].filter(([one]) => one.language === language).slice(0, isComplete ? undefined : 2)) {
      test(`${program.name} fails as it does natively`, async () => {
        await labs.open(program.lab, program.language, program.text);
        assert.equal(await labs.check(), "0/3 points");
        assert.match(await labs.text("#task-loss pre"), reason);
      });
    }
    for (const { name, lab, text, language: own } of STYLES.filter((one) => one.language === language && (isComplete || /iterator|executor/.test(one.name)))) {
      test(`${name} style gives the native digest`, async () => {
        await labs.open(lab, own, text);
        const scenario = await labs.run("loss");
        const { violations } = JSON.parse(native("run", scenario, "--bin", await labs.download("#download"), "--json", "--no-trace", "--out", labs.folder)) as { violations: { property: string }[] };
        assert.equal(violations[0].property, "valid_history", "the program ran to the end");
      });
    }
    for (const [program, reason] of REFUSED.filter(([one]) => one.language === language).slice(0, isComplete ? undefined : 1)) {
      test(`${program.name} gets a message and no grade`, async () => {
        await labs.open(program.lab, program.language, program.text);
        assert.match(await labs.press("#check"), new RegExp(`^The browser cannot run this program: it ${reason}`));
        assert.equal(await labs.text("#task-loss .verdict"), "1 point");
      });
    }
  }
}

function shrinking(labs: LabPage, { name, lab, language, text }: Program): void {
  test(`${name} shrinks to the native scenario`, async () => {
    await labs.open(lab, language, text);
    const original = await labs.run("partition");
    const minimal = readFileSync(await labs.run("partition", "shrink"), "utf8");
    native("shrink", original, "--bin", await labs.download("#download"), "--out", join(labs.folder, "native.toml"));
    // The first paragraph of the comment names the original file.
    assert.equal(minimal.replace(/^[^]*?\n#\n/, ""), readFileSync(join(labs.folder, "native.toml"), "utf8").replace(/^[^]*?\n#\n/, ""));
    assert.match(await labs.text("#explanation"), /^Shrunk from 4 servers, .* to 2 servers/);
  });
}

for (const browser of ["chromium", "firefox-esr"] satisfies BrowserName[]) {
  describe(browser, () => {
    const labs = new LabPage();
    before(() => labs.start(browser));
    after(() => labs.stop());
    if (isComplete) grades(labs, RIGHT, [...STARTERS, ...WRONG]);
    else grades(labs, browser === "chromium" ? RIGHT.slice(0, 2) : [], STARTERS.slice(0, 2));
    if (!isComplete && browser !== "chromium") return;
    failures(labs);
    for (const program of STARTERS.slice(isComplete ? 0 : 1, 2)) shrinking(labs, program);
  });
}
