//! Reaches the cluster through an HTTP proxy, which sees only the encrypted stream.

use std::io;
use std::sync::Arc;

use bailiwick_rpc::net::{BoxIo, Listener, Net};
use bytes::Bytes;
use futures::future::BoxFuture;
use http_body_util::Empty;
use hyper::Request;
use hyper::client::conn::http1;
use hyper::header::{HOST, PROXY_AUTHORIZATION};
use hyper_util::rt::TokioIo;
use tokio_util::task::AbortOnDropHandle;

use crate::config::Proxy;
use crate::error::BoxError;

/// A network whose outgoing connections are `CONNECT` tunnels.
#[derive(Debug)]
pub struct Proxied {
    pub net: Arc<dyn Net>,
    pub proxy: Proxy,
}

impl Proxied {
    async fn tunnel(&self, target: &str) -> Result<BoxIo, BoxError> {
        let stream = self.net.connect(&self.proxy.address).await?;
        let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
        let _task = AbortOnDropHandle::new(tokio::spawn(connection.with_upgrades()));

        let mut request = Request::connect(target).header(HOST, target);
        if let Some(authorization) = &self.proxy.authorization {
            request = request.header(PROXY_AUTHORIZATION, authorization);
        }
        let response = sender.send_request(request.body(Empty::<Bytes>::new())?).await?;

        let status = response.status();
        if !status.is_success() {
            let remedy = "check its credentials, and that it allows CONNECT to that port";
            return Err(format!("it answers {status} for `{target}`: {remedy}").into());
        }
        Ok(Box::new(TokioIo::new(hyper::upgrade::on(response).await?)))
    }
}

impl Net for Proxied {
    fn connect<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<BoxIo>> {
        Box::pin(async move {
            let tunnel = self.tunnel(address).await;
            tunnel.map_err(|error| {
                io::Error::other(format!("`proxy` {}: {error}", self.proxy.address))
            })
        })
    }

    fn bind<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Listener>>> {
        self.net.bind(address)
    }
}
