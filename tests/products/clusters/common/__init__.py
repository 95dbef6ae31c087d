"""The parts of the recorder that do not depend on a product."""
