# Traefik authorizes each request with Bailiwick. Requires Traefik 3.7.13 or later, this gateway's
# key in the environment variable BAILIWICK_KEY, and the cluster's CA certificate in
# `bailiwick-ca.pem`. Start Traefik in this directory:
#   traefik --configFile=traefik.yaml
http:
  routers:
    api: { entryPoints: [web], rule: PathPrefix(`/`), middlewares: [bailiwick], service: api }
    bailiwick:
      entryPoints: [bailiwick]
      rule: PathRegexp(`^/authorize(/obligations=[a-z_,]+)?/forwarded$`)
      middlewares: [bailiwick-key, bailiwick-again]
      service: bailiwick

  middlewares:
    # Add this middleware to every router that you want to protect.
    bailiwick:
      chain: { middlewares: [bailiwick-plain, bailiwick-ask] }
    bailiwick-plain:
      headers:
        customRequestHeaders:
          # Strip method and path override headers, which some frameworks would use to serve a
          # different request from the one that was authorized.
          X-HTTP-Method-Override: ""
          X-HTTP-Method: ""
          X-Method-Override: ""
          X-Original-URL: ""
          X-Rewrite-URL: ""
          # Prevent callers from spoofing their address. Traefik sets `X-Forwarded-For` and
          # `X-Real-IP` itself.
          Forwarded: ""
          # An h2c upgrade would open a tunnel to the API, whose requests would not be authorized.
          # Use a separate router for WebSockets.
          Upgrade: ""
          # Strip Bailiwick headers that a caller could forge.
          X-Bailiwick-Key: ""
          X-Bailiwick-Certificate: ""
          X-Bailiwick-Reason: ""
          X-Bailiwick-Revision: ""
          X-Bailiwick-Would-Deny: ""
    bailiwick-ask:
      forwardAuth:
        # Do not add `/trust=` to this address. Traefik does not overwrite the subject and
        # certificate headers, so callers must authenticate with a key or token.
        # A permit with obligations is denied unless the path lists those that the API enforces, as
        # in `/authorize/obligations=own_only,places/forwarded`.
        address: http://127.0.0.1:8482/authorize/forwarded
        # Keep this false, or callers could choose which path is authorized.
        trustForwardHeader: false
        # The last two are for the decision log.
        authRequestHeaders: [Authorization, X-Request-ID, traceparent]
        # A node returns the caller's `Authorization` header, but empties it if it has a Bailiwick
        # key, so that nobody can take one from the API's log and impersonate the caller.
        authResponseHeaders: [Authorization, X-Bailiwick-Subject, X-Bailiwick-Obligations, X-Bailiwick-Places, X-Bailiwick-Stale]
        maxResponseBodySize: 65536
    bailiwick-key:
      headers:
        customRequestHeaders: { X-Bailiwick-Key: '{{ env "BAILIWICK_KEY" }}' }
    # Retry if a node is down, is silent or cannot decide. A retry can choose the same node again,
    # so together they last until the health check has taken it out.
    bailiwick-again:
      retry: { attempts: 10, initialInterval: 100ms, status: ["502-504"] }

  services:
    # The protected API. Replace it with your own.
    api:
      loadBalancer: { servers: [{ url: http://127.0.0.1:8481 }] }
    bailiwick:
      loadBalancer:
        servers: [{ url: https://127.0.0.1:7421 }, { url: https://127.0.0.1:7422 }, { url: https://127.0.0.1:7423 }]
        serversTransport: bailiwick
        # A node that cannot decide fails `/readyz` and is taken out of rotation.
        healthCheck: { path: /readyz, interval: 1s, timeout: 500ms }
  serversTransports:
    bailiwick:
      # Every node's certificate must contain this name. `localhost` is for the demo cluster.
      serverName: localhost
      rootCAs: [bailiwick-ca.pem]
      forwardingTimeouts: { dialTimeout: 200ms, responseHeaderTimeout: 1s }
