//! A register over HTTP, with an axum server and a hyper client. It knows nothing of the simulator.

use std::io;
use std::sync::{Arc, Mutex};

use axum::body::Body;
use axum::extract::State;
use axum::http::{Method, Request};
use axum::{Router, routing};
use http_body_util::BodyExt;
use hyper_util::client::legacy::{self, connect::Connect};
use hyper_util::rt::TokioExecutor;

type Value = State<Arc<Mutex<String>>>;

/// `GET /value` returns the body of the latest `PUT /value`.
pub fn router() -> Router {
    let get = async |State(value): Value| value.lock().unwrap().clone();
    let put = async |State(value): Value, body: String| *value.lock().unwrap() = body;
    Router::new().route("/value", routing::get(get).put(put)).with_state(Arc::default())
}

/// A client with a connection pool.
pub struct Client<C> {
    http: legacy::Client<C, Body>,
    url: String,
}

impl<C: Connect + Clone + Send + Sync + 'static> Client<C> {
    /// Creates a client of the server at `address`. In production, `connector` is `HttpConnector`.
    pub fn new(connector: C, address: &str) -> Self {
        let http = legacy::Client::builder(TokioExecutor::new()).build(connector);
        Client { http, url: format!("http://{address}/value") }
    }

    /// Reads the register, which is initially empty.
    pub async fn get(&self) -> io::Result<Option<u64>> {
        let text = self.request(Method::GET, String::new()).await?;
        (!text.is_empty()).then(|| text.parse().map_err(io::Error::other)).transpose()
    }

    /// Writes the register.
    pub async fn put(&self, value: u64) -> io::Result<()> {
        self.request(Method::PUT, value.to_string()).await.map(drop)
    }

    async fn request(&self, method: Method, body: String) -> io::Result<String> {
        let request = Request::builder().method(method).uri(&self.url).body(body.into());
        let response = self.http.request(request.map_err(io::Error::other)?).await;
        let response = response.map_err(io::Error::other)?;
        if !response.status().is_success() {
            return Err(io::Error::other(response.status().to_string()));
        }
        let body = response.into_body().collect().await.map_err(io::Error::other)?;
        String::from_utf8(body.to_bytes().into()).map_err(io::Error::other)
    }
}
