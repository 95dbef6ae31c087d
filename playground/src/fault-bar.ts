// The toolbar that applies an action at the replay's cursor.

import type { Cursor } from "../../reports/page/src/host";
import { Health, type Trace } from "../../reports/page/src/trace";
import { instant } from "../../reports/page/src/words";
import type { Actions, Edit } from "./actions";
import { byId } from "./dom";

const INSTRUCTIONS = "Click a node or a message below, then choose a fault. The scenario runs again; press Play to watch the result.";

/** Replacing a button's text node during a click would cancel the click in some browsers. */
function setLabel(id: string, text: string): void {
  if (byId(id).textContent !== text) byId(id).textContent = text;
}

/** Inserts the toolbar into the replay. Returns the function that moves it to a cursor. */
export function faultBar(
  trace: Trace,
  actions: Actions,
  timers: string[],
  selectNode: (node: number) => void,
  apply: (edit: Edit, cursor: Cursor) => void,
): (cursor: Cursor) => void {
  document.querySelector(".replay .stage")!.before(byId<HTMLTemplateElement>("fault-bar").content.cloneNode(true));
  const [node, cut, fire] = ["node", "cut", "fire"].map(byId<HTMLSelectElement>);
  for (const menu of [node, cut]) for (const { name } of trace.facts.nodes) menu.add(new Option(name));
  for (const timer of timers) fire.add(new Option(timer));
  fire.hidden = timers.length === 0;
  node.addEventListener("change", () => selectNode(node.selectedIndex));

  let cursor: Cursor;
  const controls = Object.entries<() => Edit | undefined>({
    crash: () => actions.crashOrRestart(cursor),
    pause: () => actions.pauseOrResume(cursor),
    isolate: () => actions.isolate(cursor),
    cut: () => actions.cut(cursor, [cut.value]),
    fire: () => actions.fire(cursor, fire.value),
    reconnect: () => actions.reconnect(cursor),
    drop: () => actions.drop(cursor),
  });
  for (const [id, action] of controls) {
    byId(id).addEventListener(byId<HTMLElement>(id) instanceof HTMLSelectElement ? "change" : "click", () => {
      const edit = action();
      if (edit) apply(edit, cursor);
    });
  }

  return (next) => {
    // During playback, the node that takes a step changes too fast to aim at.
    const target = next.view.playing && next.view.selected < 0 ? node.selectedIndex : next.node;
    if (cursor?.node !== target) {
      node.selectedIndex = target;
      [...cut.options].forEach((option, index) => (option.disabled = index === 0 || index === target + 1));
    }
    cursor = { ...next, node: target };
    for (const [id, action] of controls) byId(id).disabled = action() === undefined;
    const [health, message] = [actions.health(cursor), actions.message(cursor)];
    setLabel("cursor-time", instant(cursor.view.now, 1e6));
    const obstacle = actions.obstacle(cursor);
    setLabel("hint", obstacle ?? INSTRUCTIONS);
    byId("hint").classList.toggle("routine", obstacle === undefined);
    setLabel("crash", health === Health.Down ? "Restart" : "Crash");
    setLabel("pause", health === Health.Paused ? "Resume" : "Suspend");
    setLabel("drop", `Drop ${message === undefined ? "message" : trace.address(message)}`);
    byId("drop").title = message === undefined ? "Click a message first" : trace.address(message);
  };
}
