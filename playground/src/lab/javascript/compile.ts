// Turns a Node.js program into a function expression. Every line keeps its number.

import { parse, type ImportDeclaration, type ModuleDeclaration, type Options, type Statement, type Token } from "acorn";

export interface Compiled {
  /** The name under which Node.js runs the program in the same way. */
  file: "node.js" | "node.mjs";
  script: string;
}

type Edit = [from: number, to: number, text: string];

function bindings({ specifiers, source }: ImportDeclaration): string {
  const module = `$host.import(${source.raw})`;
  const declarations = specifiers.map((one) => {
    if (one.type === "ImportNamespaceSpecifier") return `const ${one.local.name} = ${module};`;
    const name = one.type === "ImportDefaultSpecifier" ? "default" : one.imported.type === "Identifier" ? one.imported.name : one.imported.value;
    return `const ${one.local.name} = ${module}[${JSON.stringify(name)}];`;
  });
  return `${module};${declarations.join("")}`;
}

/** Removes imports, which move to the top, and exports, which nobody reads. */
function moduleSyntax(node: Statement | ModuleDeclaration): Edit[] {
  if (node.type === "ExportDefaultDeclaration") return [[node.start, node.declaration.start, "id" in node.declaration && node.declaration.id ? ";" : ";const $default = "]];
  if (node.type === "ExportNamedDeclaration" && node.declaration) return [[node.start, node.declaration.start, ";"]];
  return /^(Import|Export)/.test(node.type) ? [[node.start, node.end, ";"]] : [];
}

/** Replaces the keyword in `import(...)` and `import.meta`. */
function importExpressions(tokens: Token[]): Edit[] {
  const label = (index: number): string | undefined => tokens[index]?.type.label;
  return tokens.flatMap(({ start, end }, index): Edit[] => {
    if (label(index) !== "import" || label(index - 1) === ".") return [];
    return label(index + 1) === "(" ? [[start, end, "$host.load"]] : label(index + 1) === "." ? [[start, end, "$host"]] : [];
  });
}

function wrap(source: string, sourceType: "script" | "module"): string {
  const tokens: Token[] = [];
  const options: Options = { ecmaVersion: "latest", sourceType, allowReturnOutsideFunction: sourceType === "script", onToken: tokens };
  const { body } = parse(source, options);
  let text = source;
  for (const [from, to, insert] of [...body.flatMap(moduleSyntax), ...importExpressions(tokens)].toSorted((a, b) => b[0] - a[0])) {
    text = text.slice(0, from) + insert + text.slice(from, to).replaceAll(/[^\n]/g, "") + text.slice(to);
  }
  if (sourceType === "script") return `(function ($host, exports, require, module, __filename, __dirname) {${text}\n})`;
  const imports = body.map((node) => (node.type === "ImportDeclaration" ? bindings(node) : ""));
  return `(async function ($host) {"use strict";${imports.join("")}${text}\n})`;
}

/** A program with a syntax error becomes one that throws it, so that the node exits as it does under Node.js. */
export function compile(program: string): Compiled {
  const source = program.replace(/^\uFEFF?#!/, "//");
  const errors: (SyntaxError & { pos: number })[] = [];
  for (const [sourceType, file] of [["script", "node.js"], ["module", "node.mjs"]] as const) {
    try {
      return { file, script: `${wrap(source, sourceType)}\n//# sourceURL=${file}` };
    } catch (error) {
      errors.push(error as SyntaxError & { pos: number });
    }
  }
  const isModule = errors[1].pos > errors[0].pos;
  const message = errors[Number(isModule)].message.replace(/ \((\d+):\d+\)$/, " in line $1");
  return { file: isModule ? "node.mjs" : "node.js", script: `(function () { throw new SyntaxError(${JSON.stringify(message)}); })` };
}
