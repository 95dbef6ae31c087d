// The worker of a Python node. It runs one node after another.

import { connect, postRefusal } from "../pipes";
import { Python } from "./interpreter";

const python = new Python();

connect(async (data) => {
  if (data.type === "stdin") return python.pipes?.deliver(data.text);
  try {
    if (data.python) await python.load(data.python);
    await python.start(data.source);
  } catch (error) {
    postRefusal(`stopped the Python interpreter (${String(error)})`);
  }
});
