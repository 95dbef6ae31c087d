// The interface for an application that embeds the replay, such as the playground.

import type { Scene } from "./layout";
import type { Trace } from "./trace";

/** The part of the replay's state that carries over to another run. */
export interface View extends Pick<Scene, "from" | "to" | "now" | "scale" | "idle"> {
  /** The selected node, or -1. */
  selected: number;
  playing: boolean;
  full: boolean;
  /** Whether the stage is shown instead of the diagram. */
  staged: boolean;
}

export interface Cursor {
  view: View;
  row: number;
  /** The node whose state is shown. */
  node: number;
  /** The row that the user clicked, or -1. */
  focus: number;
}

/** A hosted replay neither reads nor writes the URL. */
export interface Host {
  /** Stops playback and removes the replay's global event listeners. */
  signal: AbortSignal;
  /** The initial view. By default, the replay opens at the first violation or fault. */
  view: View | undefined;
  /** Called once, before the first frame. */
  opened?(trace: Trace, selectNode: (node: number) => void): void;
  moved?(cursor: Cursor): void;
  /** Whether the user can inject faults. Such a run opens on the stage, unless `view` says otherwise. */
  isEditable?: boolean;
  /** Set if the run is part of a lesson: its first step, and how to go to another part. */
  lesson?: { step: number; leave(by: 1 | -1): void };
}
