// A node's worker, as the grader sees it. The frame starts it (see sandbox.html), because Firefox can
// deadlock when a worker starts and terminates others.

import type { FromNode, ToNode } from "./messages";

const running = new Map<number, NodeWorker>();
let lastId = 0;

const toFrame = globalThis.postMessage.bind(globalThis) as (message: { id: number; url?: string }, ports: MessagePort[]) => void;

/** Delivers an uncaught error, which only the frame sees. */
export function reportError({ id, message }: { id: number; message: string }): void {
  running.get(id)?.receive({ type: "refused", reason: `stopped its worker (${message})` });
}

export class NodeWorker {
  receive: (message: FromNode) => void = () => {};
  private readonly id = ++lastId;
  private readonly port: MessagePort;

  constructor(url: string) {
    const { port1, port2 } = new MessageChannel();
    this.port = port1;
    port1.addEventListener("message", ({ data }: MessageEvent<FromNode>) => this.receive(data));
    port1.start();
    running.set(this.id, this);
    toFrame({ id: this.id, url }, [port2]);
  }

  send(message: ToNode): void {
    this.port.postMessage(message, []);
  }

  terminate(): void {
    running.delete(this.id);
    this.port.close();
    toFrame({ id: this.id }, []);
  }
}
