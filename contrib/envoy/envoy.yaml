# Envoy asks Bailiwick by gRPC before each call. docs/guides/envoy.md says how to get `bailiwick-ca.pem` and the key.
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
          # Callers can't say where they come from. Where another balancer stands before Envoy, `xff_num_trusted_hops` tells of it.
          use_remote_address: true
          # What is judged is what the API gets: the path as it was sent.
          normalize_path: false
          merge_slashes: false
          path_with_escaped_slashes_action: KEEP_UNCHANGED
          # Some servers read `X_Bailiwick_Subject` as if it had dashes. Bailiwick takes off what has other signs in their place.
          common_http_protocol_options: { headers_with_underscores_action: REJECT_REQUEST }
          route_config:
            # Envoy itself only adds to what callers say in `x-forwarded-for`. The API gets the caller's address alone.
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
          http_filters:
          - name: envoy.filters.http.ext_authz
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.ext_authz.v3.ExtAuthz
              transport_api_version: V3
              # A call that nobody could judge is refused, by the same status as when the cluster can't tell.
              failure_mode_allow: false
              status_on_error: { code: ServiceUnavailable }
              # The certificate of whoever calls, where the listener asks for one.
              include_peer_certificate: true
              grpc_service:
                timeout: 0.2s
                envoy_grpc: { cluster_name: bailiwick }
                initial_metadata:
                - key: x-bailiwick-key
                  value: "%ENVIRONMENT(BAILIWICK_KEY)%"
                # Where a node stops, another answers the questions that it had. Under `envoy_grpc`, this has no effect.
                retry_policy:
                  retry_on: connect-failure,refused-stream,reset
                  num_retries: 2
                  retry_back_off: { base_interval: 0.001s }
                  retry_host_predicate:
                  - name: envoy.retry_host_predicates.previous_hosts
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.retry.host.previous_hosts.v3.PreviousHostsPredicate
                  host_selection_retry_max_attempts: 5
          - name: envoy.filters.http.router
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router

  clusters:
  - name: bailiwick
    type: STRICT_DNS
    lb_policy: LEAST_REQUEST
    connect_timeout: 0.2s
    # Else Envoy would ask all nodes again, the dead ones too, once fewer than half of them are well.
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
    # A node that can't answer within the bound says so at `/readyz`, and is passed over.
    health_checks:
    - timeout: 0.5s
      interval: 1s
      # Until the first call comes, Envoy would look once a minute.
      no_traffic_interval: 1s
      unhealthy_threshold: 1
      healthy_threshold: 1
      http_health_check: { path: /readyz, codec_client_type: HTTP2 }
    transport_socket:
      name: envoy.transport_sockets.tls
      typed_config:
        "@type": type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.UpstreamTlsContext
        # All nodes' certificates have to bear this name.
        sni: localhost
        common_tls_context:
          alpn_protocols: [h2]
          validation_context:
            trusted_ca: { filename: bailiwick-ca.pem }
            match_typed_subject_alt_names:
            - san_type: DNS
              matcher: { exact: localhost }

  # The API that is protected: put your own in its place.
  - name: api
    type: STATIC
    connect_timeout: 1s
    load_assignment:
      cluster_name: api
      endpoints:
      - lb_endpoints:
        - endpoint: { address: { socket_address: { address: 127.0.0.1, port_value: 8481 } } }
