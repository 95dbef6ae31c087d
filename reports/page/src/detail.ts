// What happened at the cursor, why, and what the node shows: as HTML text.

import { edges, inWords } from "./shapes";
import { MOST_CAUSES, sentence, why } from "./story";
import { isDeclared } from "./summary";
import { Health, type Trace } from "./trace";
import { abbreviate, fieldLabel } from "./labels";
import { escape, instant, shorten } from "./words";

export function happened(trace: Trace, row: number): string {
  const head = trace.stepOf(row);
  const chain = why(trace, head, MOST_CAUSES);
  const causes = chain.map(
    ({ row: of, text }, place) =>
      `<li><button type="button" data-row="${of}" title="${escape(text)}"><b>${place + 1}</b> ${escape(abbreviate(text, 100))}</button></li>`,
  );
  const because = causes.length ? `<p class="because">Caused by</p><ol>${causes.join("")}</ol>` : "";
  return `<p class="happened"><time>${instant(trace.c.time[row]!)}</time> ${escape(shorten(sentence(trace, head), 320))}</p>${because}`;
}

export function state(trace: Trace, node: number, row: number, now: number): string {
  const standing = trace.standing(node, { row, now });
  const fields = standing?.health === Health.Down ? [] : trace.fields(node, row).filter(({ name, value }) => !isDeclared(name) && !edges(value));
  const rows = fields.map(({ name, value, before }) => {
    const was = before === null || before === "–" ? "" : `<span class="was">${escape(shorten(inWords(before), 60))}</span> `;
    return `<tr${before === null ? "" : ' class="changed"'}><th scope="row">${escape(fieldLabel(name))}</th><td>${was}${escape(shorten(inWords(value) || "none", 160))}</td></tr>`;
  });
  const nothing = standing?.health === Health.Down ? "This node is down. Its volatile state is lost." : "This node reports no state.";
  return `<h3>${escape(trace.name(node))}</h3>${rows.length ? `<table>${rows.join("")}</table>` : `<p class="nothing">${nothing}</p>`}`;
}
