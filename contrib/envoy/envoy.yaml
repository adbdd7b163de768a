# Envoy authorizes each request with Bailiwick over gRPC. docs/guides/gateways.md says how to get
# `bailiwick-ca.pem` and the gateway's key.
# Tested with Envoy 1.40. No setting here depends on `max_interval` being the timeout of an attempt,
# which ends with 1.41, so the file should suit that version too.
static_resources:
  listeners:
  - name: gateway
    address:
      socket_address: { address: 127.0.0.1, port_value: 8480 }
    filter_chains:
    - filters:
      - name: envoy.filters.network.http_connection_manager
        typed_config:
          "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
          stat_prefix: gateway
          # Prevent callers from spoofing their address. If Envoy is behind a load balancer,
          # configure `xff_num_trusted_hops`.
          use_remote_address: true
          # Keep the caller's `X-Request-ID` for the decision log, instead of replacing it.
          preserve_external_request_id: true
          # Leave the path unchanged, so that the API receives the path that was authorized.
          normalize_path: false
          merge_slashes: false
          path_with_escaped_slashes_action: KEEP_UNCHANGED
          # Some servers read `X_Bailiwick_Subject` as `X-Bailiwick-Subject`. Bailiwick has Envoy
          # strip the variants that use other punctuation.
          common_http_protocol_options: { headers_with_underscores_action: REJECT_REQUEST }
          # If the gateway's own key is refused, no call is decided. That is an outage, not a denial.
          local_reply_config:
            mappers:
            - filter:
                extension_filter:
                  name: envoy.access_loggers.extension_filters.cel
                  typed_config:
                    "@type": type.googleapis.com/envoy.extensions.access_loggers.filters.cel.v3.ExpressionFilter
                    expression: response.headers['x-bailiwick-reason'] == 'gateway_refused'
              status_code: 503
              body: { inline_string: '{"code":4001,"reason":"gateway_refused"}' }
          route_config:
            # Envoy normally appends to the caller's `x-forwarded-for`. Overwrite it, so that the
            # API receives only the caller's real address.
            request_headers_to_add:
            - header: { key: x-forwarded-for, value: "%DOWNSTREAM_REMOTE_ADDRESS_WITHOUT_PORT%" }
              append_action: OVERWRITE_IF_EXISTS_OR_ADD
            request_headers_to_remove: [x-real-ip, forwarded]
            virtual_hosts:
            - name: api
              domains: ["*"]
              routes:
              - match: { prefix: "/" }
                route: { cluster: api }
                # A permit with obligations is denied unless the route lists those that its API
                # enforces:
                # typed_per_filter_config:
                #   envoy.filters.http.ext_authz:
                #     "@type": type.googleapis.com/envoy.extensions.filters.http.ext_authz.v3.ExtAuthzPerRoute
                #     check_settings: { context_extensions: { obligations: "own_only,places" } }
          http_filters:
          - name: envoy.filters.http.ext_authz
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.ext_authz.v3.ExtAuthz
              transport_api_version: V3
              # Fail closed: if no node responds, return 503, as for an indeterminate decision.
              failure_mode_allow: false
              status_on_error: { code: ServiceUnavailable }
              # Send the caller's client certificate, if the listener requests one.
              include_peer_certificate: true
              grpc_service:
                timeout: 3s
                envoy_grpc: { cluster_name: bailiwick }
                initial_metadata:
                - key: x-bailiwick-key
                  value: "%ENVIRONMENT(BAILIWICK_KEY)%"
                # The timeout of each attempt. Envoy 1.40 has no field for it.
                - key: x-envoy-upstream-rq-per-try-timeout-ms
                  value: "1000"
                # Retry on another node if one is down, is silent or cannot decide. This policy has
                # no effect if it is placed under `envoy_grpc`.
                retry_policy:
                  retry_on: connect-failure,refused-stream,reset,unavailable
                  num_retries: 2
                  retry_back_off: { base_interval: 0.001s, max_interval: 0.1s }
                  retry_host_predicate:
                  - name: envoy.retry_host_predicates.previous_hosts
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.retry.host.previous_hosts.v3.PreviousHostsPredicate
                  # Selection is random, and must find the last node that has not been tried.
                  host_selection_retry_max_attempts: 20
          - name: envoy.filters.http.router
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router

  clusters:
  - name: bailiwick
    type: STRICT_DNS
    lb_policy: LEAST_REQUEST
    connect_timeout: 0.2s
    # By default, Envoy retries only three checks at a time.
    circuit_breakers: { thresholds: [{ max_retries: 1024 }] }
    # Disable panic mode, in which Envoy would also use unhealthy nodes once fewer than half are
    # healthy.
    common_lb_config: { healthy_panic_threshold: { value: 0 } }
    typed_extension_protocol_options:
      envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
        "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
        explicit_http_config: { http2_protocol_options: {} }
    load_assignment:
      cluster_name: bailiwick
      endpoints:
      - lb_endpoints:
        - endpoint: { address: { socket_address: { address: 127.0.0.1, port_value: 7421 } } }
        - endpoint: { address: { socket_address: { address: 127.0.0.1, port_value: 7422 } } }
        - endpoint: { address: { socket_address: { address: 127.0.0.1, port_value: 7423 } } }
    # A node that cannot decide fails `/readyz` and is taken out of rotation.
    health_checks:
    - timeout: 0.5s
      interval: 1s
      # By default, Envoy checks health only once a minute until the first request arrives.
      no_traffic_interval: 1s
      unhealthy_threshold: 1
      healthy_threshold: 1
      http_health_check: { path: /readyz, codec_client_type: HTTP2 }
    transport_socket:
      name: envoy.transport_sockets.tls
      typed_config:
        "@type": type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.UpstreamTlsContext
        # Every node's certificate must contain this name. `localhost` is for the demo cluster.
        sni: localhost
        common_tls_context:
          alpn_protocols: [h2]
          validation_context:
            trusted_ca: { filename: bailiwick-ca.pem }
            match_typed_subject_alt_names:
            - san_type: DNS
              matcher: { exact: localhost }

  # The protected API. Replace it with your own.
  - name: api
    type: STATIC
    connect_timeout: 1s
    load_assignment:
      cluster_name: api
      endpoints:
      - lb_endpoints:
        - endpoint: { address: { socket_address: { address: 127.0.0.1, port_value: 8481 } } }
