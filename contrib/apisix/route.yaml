# APISIX in standalone mode (conf/apisix.yaml). The route authorizes each request with Bailiwick.
# Requires APISIX 3.16 or later: earlier versions copy a decoded line break into the headers of the
# authorization request.
# In conf/config.yaml, set `nginx_config.http_configuration_snippet` to
# `include /PATH/TO/bailiwick.conf;`. APISIX itself is not tested: only that file is, in plain nginx.
# Also set `nginx_config.http.underscores_in_headers` to "off", because some servers read
# `X_Bailiwick_Subject` as `X-Bailiwick-Subject`.
routes:
  - uri: /*
    plugins:
      forward-auth:
        # `forward-auth` makes one attempt, so it asks the listener in `bailiwick.conf`, which retries.
        # A permit with obligations is denied unless the path lists those that the API enforces, as
        # in `/authorize/obligations=own_only,places/forwarded`.
        uri: http://127.0.0.1:8482/authorize/forwarded
        request_method: GET
        # Long enough for an attempt on each node.
        timeout: 4000
        status_on_error: 503
        # The last two are for the decision log.
        request_headers: [Authorization, X-Request-ID, traceparent]
        extra_headers:
          X-Bailiwick-Key: ${{BAILIWICK_KEY}}
          # By default APISIX sends the decoded path, so `/orders/42%3F/payment` would be checked as
          # `/orders/42`.
          X-Forwarded-Uri: $real_request_uri
        # A node returns the caller's `Authorization` header, but empties it if it has a Bailiwick
        # key, so that nobody can take one from the API's log and impersonate the caller.
        upstream_headers: [Authorization, X-Bailiwick-Subject, X-Bailiwick-Obligations, X-Bailiwick-Places, X-Bailiwick-Stale]
        client_headers: [X-Bailiwick-Reason, WWW-Authenticate, Retry-After]
      proxy-rewrite:
        # Passes the API exactly the URI that was checked, instead of decoding and re-encoding it.
        use_real_request_uri_unsafe: true
        headers:
          remove:
            # Strip method and path override headers, which some frameworks would use to serve a
            # different request from the one that was authorized.
            - X-HTTP-Method-Override
            - X-HTTP-Method
            - X-Method-Override
            - X-Original-URL
            - X-Rewrite-URL
            # Strip Bailiwick headers that a caller could forge.
            - X-Bailiwick-Key
            - X-Bailiwick-Certificate
            - X-Bailiwick-Reason
            - X-Bailiwick-Revision
            - X-Bailiwick-Would-Deny
            # Prevent callers from spoofing their address. APISIX sets `X-Real-IP` itself, and sets
            # `X-Forwarded-For` if it is absent. If APISIX is behind a load balancer, configure
            # `nginx_config.http.real_ip_from`.
            - X-Forwarded-For
            - Forwarded
    upstream:
      type: roundrobin
      nodes:
        "127.0.0.1:8481": 1
#END
