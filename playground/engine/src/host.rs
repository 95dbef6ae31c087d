//! Exchanges JSON with the host: the web worker, or standard input and output in a native build.

pub(crate) use platform::{request, send};

#[cfg(target_family = "wasm")]
#[allow(unsafe_code, reason = "WebAssembly imports are foreign functions")]
mod platform {
    #[link(wasm_import_module = "host")]
    unsafe extern "C" {
        safe fn request_length() -> usize;
        fn read_request(buffer: *mut u8);
        fn send_message(bytes: *const u8, length: usize);
    }

    pub(crate) fn request() -> Vec<u8> {
        let mut buffer = vec![0; request_length()];
        // SAFETY: the host writes exactly `request_length()` bytes.
        unsafe { read_request(buffer.as_mut_ptr()) };
        buffer
    }

    pub(crate) fn send(message: &serde_json::Value) {
        let text = message.to_string();
        // SAFETY: the host copies the bytes before it returns.
        unsafe { send_message(text.as_ptr(), text.len()) };
    }
}

#[cfg(not(target_family = "wasm"))]
mod platform {
    pub(crate) fn request() -> Vec<u8> {
        std::io::read_to_string(std::io::stdin()).expect("the request is UTF-8").into_bytes()
    }

    pub(crate) fn send(message: &serde_json::Value) {
        println!("{message}");
    }
}
