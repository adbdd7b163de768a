//! Validates node addresses: whether an address can be connected to, and from where. No I/O.

use std::net::IpAddr;

use bailiwick_rpc::tls::server_name_of;

/// From where an address is reachable.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reach {
    /// The address identifies the same machine from everywhere.
    Everywhere,
    /// A loopback address, such as `localhost` or `127.0.0.1`.
    SameMachine,
    /// A wildcard address such as `0.0.0.0`, which can only be listened on.
    Nowhere,
}

/// Classifies a `host:port` address. Returns `None` if it is malformed.
pub fn reach(address: &str) -> Option<Reach> {
    let (host, port) = address.rsplit_once(':')?;
    port.parse::<u16>().ok().filter(|port| *port > 0)?;
    server_name_of(address).ok()?;
    let host = host
        .trim_start_matches('[')
        .trim_end_matches(']')
        .trim_end_matches('.')
        .to_ascii_lowercase();
    Some(match host.parse::<IpAddr>().map(|ip| ip.to_canonical()) {
        Ok(ip) if ip.is_unspecified() => Reach::Nowhere,
        Ok(ip) if ip.is_loopback() => Reach::SameMachine,
        Err(_) if host == "localhost" || host.ends_with(".localhost") => Reach::SameMachine,
        Ok(_) | Err(_) => Reach::Everywhere,
    })
}

/// Returns an error message if the address is unusable, given the other nodes' addresses.
pub fn validate<'a>(address: &str, others: impl IntoIterator<Item = &'a str>) -> Option<String> {
    let escaped = address.escape_debug();
    match reach(address) {
        None => Some(format!("invalid address `{escaped}`: expected HOST:PORT")),
        Some(Reach::Nowhere) => Some(format!(
            "`{escaped}` is a wildcard address, which cannot be connected to: use the node's host \
             name or IP address"
        )),
        Some(Reach::SameMachine) => {
            let elsewhere =
                others.into_iter().find(|other| reach(other) == Some(Reach::Everywhere))?;
            Some(format!(
                "`{escaped}` is a loopback address, which the node at `{elsewhere}` cannot reach: \
                 use a routable host name or IP address"
            ))
        }
        Some(Reach::Everywhere) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_classified_by_reachability() {
        for everywhere in
            ["10.0.0.4:7400", "db4.example:7400", "[fd00::4]:7400", "localhost.example:7400"]
        {
            assert_eq!(reach(everywhere), Some(Reach::Everywhere), "{everywhere}");
        }
        for same in [
            "localhost:7400",
            "LocalHost.:7400",
            "127.0.1.1:7400",
            "[::1]:7400",
            "[::ffff:127.0.0.1]:7400",
        ] {
            assert_eq!(reach(same), Some(Reach::SameMachine), "{same}");
        }
        for nowhere in ["0.0.0.0:7400", "[::]:7400"] {
            assert_eq!(reach(nowhere), Some(Reach::Nowhere), "{nowhere}");
        }
        for malformed in ["10.0.0.4", "10.0.0.4:0", "a b:1", ":7400", "10.0.0.4:70000"] {
            assert_eq!(reach(malformed), None, "{malformed}");
        }
    }

    #[test]
    fn loopback_is_valid_only_if_all_nodes_use_it() {
        assert_eq!(validate("localhost:7404", ["127.0.0.1:7401", "127.0.0.1:7402"]), None);
        assert!(
            validate("localhost:7400", ["10.0.0.1:7400"])
                .is_some_and(|message| message.contains("the node at `10.0.0.1:7400`"))
        );
        assert_eq!(validate("10.0.0.4:7400", ["10.0.0.1:7400"]), None);
        assert!(validate("0.0.0.0:7400", []).is_some());
    }
}
