// Adds the browser labs to the site. Its large files are compressed, and downloaded only when a program runs.

import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";

import { build, type Plugin } from "esbuild";

import { instantiate } from "./src/lab/engine";

const PYODIDE = "node_modules/pyodide";

/** Inlines `import text from "file?text"`. */
const textImports: Plugin = {
  name: "text",
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /\?text$/ }, ({ path, resolveDir }) => ({ path: join(resolveDir, path.replace("?text", "")), namespace: "text" }));
    onLoad({ filter: /./, namespace: "text" }, ({ path }) => ({ contents: readFileSync(path), loader: "text" }));
  },
};

/** `engine` is the module of `playground/lab`. Returns the source files of the bundles. */
export async function writeLabs(site: string, engine: Buffer): Promise<string[]> {
  const inputs: string[] = [];
  const bundle = async (entry: string): Promise<string> => {
    const { outputFiles, metafile } = await build({ entryPoints: [`src/lab/${entry}`], bundle: true, minify: true, target: "es2022", metafile: true, write: false, plugins: [textImports] });
    inputs.push(...Object.keys(metafile.inputs));
    return outputFiles[0].text;
  };
  const compress = (name: string, content: string | Buffer): void => writeFileSync(join(site, `${name}.gz`), gzipSync(content));

  const { main } = await instantiate(await WebAssembly.compile(engine), { command: "list" }, (reply) => {
    if (reply.type !== "labs") throw new Error(`cannot list the labs: ${JSON.stringify(reply)}`);
    compress("labs.json", JSON.stringify(reply.labs));
  });
  main();
  copyFileSync("src/lab/lab.html", join(site, "lab.html"));
  copyFileSync("src/lab/sandbox.html", join(site, "lab-sandbox.html"));
  writeFileSync(join(site, "lab.js"), await bundle("main.ts"));
  writeFileSync(join(site, "lab.css"), await bundle("lab.css"));
  compress("lab-engine.wasm", engine);
  compress("lab-grader.js", await bundle("grader.ts"));
  compress("lab-javascript.js", await bundle("javascript/worker.ts"));
  compress("lab-python.js", `${readFileSync(`${PYODIDE}/pyodide.asm.js`, "utf8")}\n${await bundle("python/worker.ts")}`);
  compress("lab-python.wasm", readFileSync(`${PYODIDE}/pyodide.asm.wasm`));
  compress("lab-python.zip", readFileSync(`${PYODIDE}/python_stdlib.zip`));
  return inputs;
}
