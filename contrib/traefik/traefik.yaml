# Traefik's static configuration. See `dynamic.yaml` for the authorization setup and the
# requirements.
entryPoints:
  # The entry point for callers. If Traefik is behind a load balancer, configure
  # `forwardedHeaders.trustedIPs`.
  web:
    address: 127.0.0.1:8480
    # Some servers read `X_Bailiwick_Subject` and `X.Bailiwick.Subject` as `X-Bailiwick-Subject`.
    http: { aliasHeadersStrategy: delete }
  # An internal entry point that balances Traefik's own authorization requests across the healthy
  # nodes. It adds the gateway's key, so nothing else must be able to reach this address.
  bailiwick:
    address: 127.0.0.1:8482
    # Keep the `X-Forwarded-*` headers that describe the original request. Otherwise Traefik would
    # overwrite them with the method and path of the authorization request.
    forwardedHeaders: { trustedIPs: [127.0.0.1/32] }
    http: { aliasHeadersStrategy: delete }
providers:
  file: { filename: dynamic.yaml }
