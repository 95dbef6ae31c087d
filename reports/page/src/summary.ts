// Tables that summarise the whole system at the cursor, from view fields named `table::label`.

import { LANDMARK } from "./landmarks";
import type { Scene } from "./layout";
import { STAGE } from "./stage/declared";
import { Health, type Field, type Trace } from "./trace";
import { escape } from "./words";

interface Cell extends Field {
  node: number;
  isDown: boolean;
}

/** Whether a field belongs to a summary table, a landmark or the stage, and not to the node's state table. */
export function isDeclared(name: string): boolean {
  return name.includes("::");
}

export function summary(trace: Trace, scene: Scene): string {
  if (!trace.c.fields.some(isDeclared)) return "";
  const tables = new Map<string, Cell[]>();
  for (const node of trace.facts.nodes.keys()) {
    if (scene.hiddenNodes.has(node)) continue;
    const isDown = trace.standing(node, scene)?.health === Health.Down;
    for (const field of trace.fields(node, scene.row)) {
      if (!isDeclared(field.name) || field.name.startsWith(LANDMARK) || field.name.startsWith(STAGE)) continue;
      const [title, name] = field.name.split("::");
      tables.set(title, [...(tables.get(title) ?? []), { ...field, name, node, isDown }]);
    }
  }
  const [lists, grids]: string[][] = [[], []];
  for (const [title, cells] of tables) {
    const roles = unique(cells.map(({ node }) => trace.facts.nodes[node].role));
    if (roles.length === 1) grids.push(byNode(trace, title, cells));
    else lists.push(byLabel(trace, title, cells));
  }
  return [...lists, ...grids].map((rows) => `<table>${rows}</table>`).join("");
}

/** Nodes of one role: a row for each. */
function byNode(trace: Trace, title: string, cells: Cell[]): string {
  const labels = unique(cells.map(({ name }) => name));
  const rows = unique(cells.map(({ node }) => node)).map((node) => {
    const own = cells.filter((cell) => cell.node === node);
    const values = own[0].isDown
      ? `<td class="is-down" colspan="${labels.length}">down</td>`
      : labels.map((label) => value(trace, own.filter(({ name }) => name === label))).join("");
    return `<tr data-node="${node}"><th scope="row">${escape(trace.name(node))}</th>${values}</tr>`;
  });
  return heading(title, labels) + rows.join("");
}

/** Nodes of several roles describe one thing together: a single row. */
function byLabel(trace: Trace, title: string, cells: Cell[]): string {
  const labels = unique(cells.map(({ name }) => name));
  const values = labels.map((label) => value(trace, cells.filter(({ name, isDown }) => name === label && !isDown)));
  return `${heading(title, labels)}<tr><td></td>${values.join("")}</tr>`;
}

function heading(title: string, labels: string[]): string {
  return `<tr>${[title, ...labels].map((label) => `<th scope="col">${escape(label)}</th>`).join("")}</tr>`;
}

function value(trace: Trace, cells: Cell[]): string {
  const texts = cells.map((cell) => (cells.length > 1 ? `${cell.value} (${trace.name(cell.node)})` : cell.value));
  return `<td${cells.some(({ before }) => before !== null) ? ' class="changed"' : ""}>${escape(texts.join(", ") || "–")}</td>`;
}

function unique<T>(items: T[]): T[] {
  return [...new Set(items)];
}
