//! Calls the gRPC routes with the credentials and the address of one connection.

use std::{net::SocketAddr, time::Duration};

use futures::{StreamExt, TryStreamExt, stream::BoxStream};
use http::{HeaderValue, Request, header::AUTHORIZATION};
use tagma_auth::ApiToken;
use tagma_proto::{
    MESSAGE_BYTES_MAX,
    channel::{ChannelError, GrpcChannel, boxed},
    from_status,
    pb::{
        access::v1::{
            LoginRequest, LogoutRequest, WhoAmIRequest, auth_service_client::AuthServiceClient,
        },
        sql::v1::{
            DescribeRequest, DescribeResponse, GetAccessRevisionRequest, QueryRequest,
            QueryResponse, sql_service_client::SqlServiceClient,
        },
    },
};
use tagma_transport::ObservedRoutes;
use tokio::time::timeout;
use tonic::{Status, body::Body, transport::server::TcpConnectInfo};
use tower::ServiceExt;

use crate::error::{Error, Result, code};

const LOGOUT_TIMEOUT: Duration = Duration::from_secs(5);

/// The messages of a query. Dropping the stream cancels it.
pub(crate) type Responses = BoxStream<'static, Result<QueryResponse>>;

pub(crate) struct Backend {
    routes: ObservedRoutes,
    peer: Option<SocketAddr>,
    authorization: Option<HeaderValue>,
    /// Whether the token is that of a login which this connection has opened.
    owns_login: bool,
}

impl Backend {
    pub(crate) fn new(routes: ObservedRoutes, peer: Option<SocketAddr>) -> Self {
        Self {
            routes,
            peer,
            authorization: None,
            owns_login: false,
        }
    }

    /// Authenticates with a user's password or with a token, and returns the caller's name.
    pub(crate) async fn authenticate(&mut self, user: &str, password: String) -> Result<String> {
        let mut token = password;
        if !is_token(user, &token) {
            let request = LoginRequest {
                user: user.to_owned(),
                password: token,
            };
            let response = AuthServiceClient::new(self.channel())
                .login(request)
                .await?;
            token = response.into_inner().secret;
            self.owns_login = true;
        }
        let header = HeaderValue::try_from(format!("Bearer {token}"));
        let malformed = |_| Error::new(code::INVALID_PASSWORD, "the token is malformed");
        self.authorization = Some(header.map_err(malformed)?);
        self.actor().await
    }

    /// Fails if the credentials have expired or were revoked, or if this coordinator cannot know
    /// that because it has no leader.
    pub(crate) async fn check_credentials(&self) -> Result<()> {
        if self.authorization.is_none() {
            return Ok(());
        }
        match self.actor().await {
            Err(error) if error.is_fatal || error.code == code::CANNOT_CONNECT_NOW => Err(error),
            _ => Ok(()),
        }
    }

    /// Fails if the caller may no longer see all rows of a query that had this access revision.
    pub(crate) async fn check_access(&self, revision: &str) -> Result<()> {
        let current = self
            .sql()
            .get_access_revision(GetAccessRevisionRequest {})
            .await?;
        if current.into_inner().access_revision == revision {
            return Ok(());
        }
        let message = "your permissions have changed or a person was erased since the query \
                       started: run it again";
        Err(Error::new(code::SERIALIZATION_FAILURE, message))
    }

    /// Ends the connection's own login. If that fails, the login expires.
    pub(crate) async fn log_out(&self) {
        if self.owns_login {
            let mut client = AuthServiceClient::new(self.channel());
            let _best_effort = timeout(LOGOUT_TIMEOUT, client.logout(LogoutRequest {})).await;
        }
    }

    pub(crate) async fn describe(&self, request: DescribeRequest) -> Result<DescribeResponse> {
        Ok(self.sql().describe(request).await?.into_inner())
    }

    pub(crate) async fn query(&self, request: QueryRequest) -> Result<Responses> {
        let responses = self.sql().query(request).await?.into_inner();
        Ok(responses
            .map_err(|status| Error::from(status).while_running())
            .boxed())
    }

    async fn actor(&self) -> Result<String> {
        let mut client = AuthServiceClient::new(self.channel());
        Ok(client.who_am_i(WhoAmIRequest {}).await?.into_inner().actor)
    }

    fn sql(&self) -> SqlServiceClient {
        SqlServiceClient::new(self.channel()).max_decoding_message_size(MESSAGE_BYTES_MAX)
    }

    fn channel(&self) -> GrpcChannel {
        let (peer, authorization) = (self.peer, self.authorization.clone());
        let identify = move |mut request: Request<Body>| {
            if let Some(value) = &authorization {
                request.headers_mut().insert(AUTHORIZATION, value.clone());
            }
            // Login throttling and the audit log read the client's address from here.
            request.extensions_mut().insert(TcpConnectInfo {
                local_addr: None,
                remote_addr: peer,
            });
            request
        };
        let routes = self.routes.clone().map_request(identify);
        boxed(ServiceExt::<Request<Body>>::map_err(
            routes,
            |never| -> ChannelError { match never {} },
        ))
    }
}

impl From<Status> for Error {
    fn from(status: Status) -> Self {
        from_status(&status).into()
    }
}

/// API tokens and JSON Web Tokens have a form of their own. The secret of `--admin-token-file` has
/// none, so it needs a name with a colon, which no local user has.
fn is_token(user: &str, password: &str) -> bool {
    let is_jwt = password.starts_with("eyJ") && password.matches('.').count() == 2;
    is_jwt || ApiToken::parse(password).is_some() || user.contains(':')
}
