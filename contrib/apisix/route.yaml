# APISIX in its standalone mode (conf/apisix.yaml): the route asks Bailiwick before each call.
# Requires APISIX 3.16 or later: earlier versions copy a decoded line break into the headers of the check.
# In conf/config.yaml, the CA certificate of the nodes goes into
# `apisix.ssl.ssl_trusted_certificate`, and `nginx_config.http.underscores_in_headers` has to be "off": some servers take
# `X_Bailiwick_Subject` for the same with dashes.
routes:
  - uri: /*
    plugins:
      forward-auth:
        uri: https://bailiwick.example:7420/authorize/forwarded
        ssl_verify: true
        request_method: GET
        timeout: 1000
        status_on_error: 503
        request_headers: [Authorization]
        extra_headers:
          X-Bailiwick-Key: ${{BAILIWICK_KEY}}
          # By default APISIX sends the decoded path, so `/orders/42%3F/payment` would be checked as `/orders/42`.
          X-Forwarded-Uri: $real_request_uri
        upstream_headers: [X-Bailiwick-Subject, X-Bailiwick-Obligations, X-Bailiwick-Places]
        client_headers: [X-Bailiwick-Reason, WWW-Authenticate]
      proxy-rewrite:
        # Passes the API exactly the URI that was checked, instead of decoding and re-encoding it.
        use_real_request_uri_unsafe: true
        headers:
          remove:
            # Some frameworks take these for the method or the path, which would then be others than were judged.
            - X-HTTP-Method-Override
            - X-HTTP-Method
            - X-Method-Override
            - X-Original-URL
            - X-Rewrite-URL
            # What callers make up.
            - X-Bailiwick-Key
            - X-Bailiwick-Certificate
            - X-Bailiwick-Reason
            - X-Bailiwick-Revision
            - X-Bailiwick-Would-Deny
            # Callers can't say where they come from: APISIX sets `X-Real-IP` itself, and `X-Forwarded-For` if it isn't there. Where
            # another balancer stands before APISIX, `nginx_config.http.real_ip_from` tells of it.
            - X-Forwarded-For
            - Forwarded
    upstream:
      type: roundrobin
      nodes:
        "127.0.0.1:8481": 1
#END
