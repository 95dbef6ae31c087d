//! Generates the gRPC client and server. The service is defined here, so `protoc` is not needed.

use tonic_build::manual::{Builder, Method, Service};

fn main() {
    let method = |name: &str, route: &str| {
        let method = Method::builder().name(name).route_name(route);
        let method = method.input_type("crate::Value").output_type("crate::Value");
        method.codec_path("tonic_prost::ProstCodec").build()
    };
    let service = Service::builder().package("example").name("Register");
    let service = service.method(method("read", "Read")).method(method("write", "Write"));
    Builder::new().compile(&[service.build()]);
}
