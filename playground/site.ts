// Compiles the WebAssembly modules and assembles the static site.

import { execFileSync } from "node:child_process";
import { copyFileSync, existsSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { gzipSync } from "node:zlib";

import { buildSync } from "esbuild";

import { writeLabs } from "./lab-site";
import { instantiate } from "./src/engine";
import { strip } from "./strip";

const WASM = "wasm32-unknown-unknown";
const PLAYGROUND = "rehearsal-playground";
const STACK_BYTES = 16 << 20;
/** Pyodide's package contains no licence file. */
const PYODIDE_NOTICE = `node_modules/pyodide

The lab-python files contain Pyodide, under the Mozilla Public License 2.0 (https://mozilla.org/MPL/2.0/). Its source is at
https://github.com/pyodide/pyodide. It includes CPython, under the PSF License (https://docs.python.org/3/license.html).
`;
const target = resolve("..", process.env["CARGO_TARGET_DIR"] ?? "target");
const site = join(target, "site");

/** `number` selects one of the playground's modules. Without it, that module lists the scenarios. */
function buildModule(crate: string, number?: number): Buffer {
  const build = `rustc --locked --profile playground --target ${WASM} --package ${crate} --bin ${crate}`;
  // By default, the linker pads every index and address to five bytes.
  const link = [`-Clink-arg=-zstack-size=${STACK_BYTES}`, "-Clink-arg=--compress-relocations"];
  execFileSync("cargo", [...build.split(" "), "--target-dir", target, "--", ...link], {
    env: { ...process.env, PLAYGROUND_MODULE: number?.toString() },
    stdio: "inherit",
  });
  return strip(readFileSync(join(target, WASM, "playground", `${crate}.wasm`)));
}

/** The licences of the npm packages that contain these files. */
function licences(files: string[]): string {
  const packages = new Set(files.flatMap((file) => /^node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file) ?? []));
  const texts = [...packages].flatMap((folder) =>
    readdirSync(folder).filter((file) => /^licen[cs]e/i.test(file)).map((file) => `${folder}\n\n${readFileSync(join(folder, file), "utf8")}`),
  );
  return [`rehearsal\n\n${readFileSync("../LICENSE-MIT", "utf8")}`, PYODIDE_NOTICE, ...texts].join("\n");
}

/** The native binary: the one that `REHEARSAL` names, or else the release build. */
function nativeBinary(): string {
  const named = process.env["REHEARSAL"];
  if (named) return named;
  const binary = join(target, "release", "rehearsal");
  if (!existsSync(binary)) execFileSync("cargo", ["build", "--locked", "--release", "--bin", "rehearsal", "--target-dir", target], { cwd: "..", stdio: "inherit" });
  return binary;
}

rmSync(site, { recursive: true, force: true });
execFileSync(nativeBinary(), ["gallery", "--course", "--site", "--out", site], { stdio: "inherit" });

const engine = await instantiate(await WebAssembly.compile(buildModule(PLAYGROUND)));
engine(null, (reply) => {
  if (reply.type !== "library") throw new Error(`cannot list the scenarios: ${JSON.stringify(reply)}`);
  writeFileSync(join(site, "library.json.gz"), gzipSync(JSON.stringify(reply.scenarios)));
  for (let number = 0; number < reply.modules; number++) writeFileSync(join(site, `engine-${number}.wasm.gz`), gzipSync(buildModule(PLAYGROUND, number), { level: 9 }));
});

const entryPoints = ["src/main.ts", "src/worker.ts", "src/style.css"];
const { metafile } = buildSync({ entryPoints, outdir: site, bundle: true, minify: true, target: "es2022", metafile: true });
const labInputs = await writeLabs(site, buildModule("rehearsal-lab"));
writeFileSync(join(site, "licences.txt"), licences([...Object.keys(metafile.inputs), ...labInputs]));
copyFileSync("src/index.html", join(site, "playground.html"));
console.log(`The playground is in ${site}`);
