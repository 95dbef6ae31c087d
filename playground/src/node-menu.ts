// The menu that opens beside a node or a message on the stage.

import { countdown } from "../../reports/page/src/countdowns";
import type { Cursor } from "../../reports/page/src/host";
import { Health, type Trace } from "../../reports/page/src/trace";
import { instant } from "../../reports/page/src/words";
import type { Actions, Edit } from "./actions";
import { byId } from "./dom";
import type { Loaded } from "./messages";

type Item = [label: string, edit: Edit | undefined];

/** A menu offers to cut the links to at most this many peers. The fault bar has all of them. */
const MAX_PEERS = 8;

function nodeItems(trace: Trace, actions: Actions, { timers, clients, operations }: Loaded, cursor: Cursor): Item[] {
  const [name, health] = [trace.name(cursor.node), actions.health(cursor)];
  const client = clients.includes(name) ? name : clients[0];
  const peers = trace.facts.nodes.filter((peer) => peer.name !== name).slice(0, MAX_PEERS);
  // Firing a timer that is not set would do nothing. The fault bar has all of them.
  const running = countdown(trace, cursor.node, trace.rowUpTo(cursor.view.now), cursor.view.now);
  const armed = timers.filter((timer) => timer === running?.name);
  return [
    [health === Health.Down ? "Restart" : "Crash", actions.crashOrRestart(cursor)],
    [health === Health.Paused ? "Resume" : "Suspend", actions.pauseOrResume(cursor)],
    ["Isolate", actions.isolate(cursor)],
    ["Reconnect all", actions.reconnect(cursor)],
    ...armed.map((timer): Item => [`Fire ${timer} timer`, actions.fire(cursor, timer)]),
    ...(client === undefined ? [] : operations).map((operation): Item => [`Request: ${operation}${client === name ? "" : ` from ${client}`}`, actions.request(cursor, client, operation)]),
    ...peers.map((peer): Item => [`Cut link to ${peer.name}`, actions.cut(cursor, [peer.name])]),
  ];
}

/** Adds the menu and its status bar to the stage. Returns the function that tracks the cursor. */
export function nodeMenu(trace: Trace, actions: Actions, loaded: Loaded, apply: (edit: Edit, cursor: Cursor) => void): (cursor: Cursor) => void {
  const stage = document.querySelector<HTMLElement>(".theatre")!;
  stage.before(byId<HTMLTemplateElement>("stage-tools").content.cloneNode(true));
  // Present mode covers the page's own verdict and Undo button.
  byId("present-verdict").textContent = [...document.querySelector("#report .badge")!.childNodes].map((part) => part.textContent).join(" ");
  byId("present-undo").disabled = byId("undo").disabled;
  byId("present-undo").addEventListener("click", () => byId("undo").click());
  // The bar has moved the stage down.
  dispatchEvent(new Event("resize"));

  const menu = byId<HTMLDialogElement>("menu");
  let latest: Cursor;
  const open = (target: EventTarget | null): void => {
    const part = (target as Element).closest<SVGElement>("[data-message], [data-node]:not([data-node='-1'])");
    if (!part) return;
    const { node, message } = part.dataset;
    const cursor = { ...latest, node: node === undefined ? latest.node : Number(node), focus: Number(message ?? -1) };
    const items: Item[] = message === undefined ? nodeItems(trace, actions, loaded, cursor) : [["Drop this message", actions.drop(cursor)]];
    const buttons = items.filter(([, edit]) => edit).map(([textContent, edit]) => {
      const button = Object.assign(document.createElement("button"), { textContent });
      button.addEventListener("click", () => apply(edit!, cursor));
      return button;
    });
    const subject = message === undefined ? trace.name(cursor.node) : trace.address(trace.c.copy[cursor.focus]);
    const note = actions.obstacle(cursor) ?? (buttons.length === 0 ? "It is lost already." : "");
    menu.replaceChildren(Object.assign(document.createElement("p"), { textContent: `${subject} at ${instant(cursor.view.now, 1e6)}. ${note}` }), ...buttons);
    menu.showModal();
    const { left, right, top } = part.getBoundingClientRect();
    const x = right + menu.offsetWidth + 16 < innerWidth ? right + 8 : left - menu.offsetWidth - 8;
    Object.assign(menu.style, { left: `${Math.max(0, x)}px`, top: `${Math.max(0, Math.min(top, innerHeight - menu.offsetHeight - 8))}px` });
  };
  stage.addEventListener("click", ({ target }) => open(target));
  stage.addEventListener("keydown", (event) => {
    if ((event.key !== "Enter" && event.key !== " ") || !(event.target instanceof SVGElement)) return;
    event.preventDefault();
    open(event.target);
  });
  menu.addEventListener("click", () => menu.close());
  // The replay's shortcuts must not move the cursor while the menu refers to it.
  menu.addEventListener("keydown", (event) => event.stopPropagation());
  return (cursor) => (latest = cursor);
}
