//! Cases whose outcomes were measured on the running product.
