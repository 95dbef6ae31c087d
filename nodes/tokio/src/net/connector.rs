//! Connects hyper's and tonic's clients through simulated sockets.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use http::Uri;
use hyper_util::client::legacy::connect::{Connected, Connection};
use hyper_util::rt::TokioIo;

use super::TcpStream;
use super::address::invalid;

/// Replaces hyper's `HttpConnector`, for URIs such as `http://n1:8080`.
///
/// Pass it to `hyper_util::client::legacy::Builder::build`, or to tonic's
/// `Endpoint::connect_with_connector`. It does not provide TLS.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Connector;

impl Connector {
    /// Creates a connector.
    pub fn new() -> Connector {
        Connector
    }
}

impl tower_service::Service<Uri> for Connector {
    type Response = TokioIo<TcpStream>;
    type Error = io::Error;
    type Future = Pin<Box<dyn Future<Output = io::Result<Self::Response>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, uri: Uri) -> Self::Future {
        Box::pin(async move {
            let Some(host) = uri.host() else {
                return Err(invalid(format!("the URI `{uri}` has no host")));
            };
            // A TLS connector can wrap this one, so `https` only selects the port.
            let port =
                uri.port_u16().unwrap_or(if uri.scheme_str() == Some("https") { 443 } else { 80 });
            TcpStream::connect((host.trim_matches(['[', ']']), port)).await.map(TokioIo::new)
        })
    }
}

impl Connection for TcpStream {
    fn connected(&self) -> Connected {
        Connected::new()
    }
}
