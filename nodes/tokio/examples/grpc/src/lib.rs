//! A register over gRPC, with tonic. It knows nothing of the simulator.

use std::sync::Mutex;

use tonic::{Request, Response, Status};

pub use self::generated::register_client::RegisterClient;
pub use self::generated::register_server::RegisterServer;

#[allow(unreachable_pub, clippy::too_many_lines)]
mod generated {
    include!(concat!(env!("OUT_DIR"), "/example.Register.rs"));
}

/// The request and response of both methods.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub struct Value {
    /// The register's content.
    #[prost(uint64, optional, tag = "1")]
    pub number: Option<u64>,
}

/// A register in memory.
#[derive(Default)]
pub struct Store(Mutex<Value>);

#[tonic::async_trait]
impl generated::register_server::Register for Store {
    async fn read(&self, _: Request<Value>) -> Result<Response<Value>, Status> {
        Ok(Response::new(*self.0.lock().unwrap()))
    }

    async fn write(&self, request: Request<Value>) -> Result<Response<Value>, Status> {
        *self.0.lock().unwrap() = request.into_inner();
        Ok(Response::new(Value::default()))
    }
}
