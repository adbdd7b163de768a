//! `certs`: issues certificates for a manually deployed cluster. The first run in a directory
//! creates the cluster's CA and the first operator's certificate. Every run issues certificates
//! from that CA for the nodes that it names.
//!
//! Nothing is overwritten except by a renewal, because an existing certificate may be in use. The
//! CA's key must not be copied to any node.

use std::fs;
use std::path::{Path, PathBuf};

use bailiwick_rpc::certs::{Authority, CertError, staged_path};
use bailiwick_rpc::identity::{hosts_of, node_dns_name, shared_dns_name};
use bailiwick_rpc::tls::read_certificates;

use crate::error::BoxError;

/// Options of `certs`.
#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Directory that holds the CA (`ca.pem`, `ca.key`) and receives the new certificates
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    /// Cluster name, as in the nodes' configuration; required only to create the CA
    #[arg(long, value_name = "NAME")]
    cluster: Option<String>,
    /// Issue a node certificate for the host names and IP addresses that clients connect to:
    /// `ID=HOST[,HOST]…` (repeatable)
    #[arg(long = "node", value_name = "ID=HOSTS", value_parser = parse_node)]
    nodes: Vec<NodeSpec>,
    /// Issue one certificate for all nodes (`node.pem`, `node.key`), for the host names and IP
    /// addresses that clients connect to; a host name may start with `*.`
    #[arg(long, value_name = "HOSTS", num_args = 0..=1, default_missing_value = "")]
    #[arg(value_parser = parse_shared)]
    shared: Option<SharedSpec>,
    /// Issue a client certificate, for an operator or a gateway; it has no rights until it is
    /// registered [default: `operator`, when creating the CA]
    #[arg(long, visible_alias = "client", value_name = "NAME")]
    operator: Option<String>,
    /// Replace the certificates given by --node or --shared, keeping their hosts unless new ones
    /// are given
    #[arg(long, conflicts_with = "operator")]
    renew: bool,
    /// Renew the CA certificate. Certificates that it signed remain valid; copy the new ca.pem to
    /// all nodes, followers and clients
    #[arg(long = "renew-ca", alias = "renew-authority")]
    #[arg(conflicts_with_all = ["operator", "cluster"])]
    renew_authority: bool,
    /// Renew the server certificate in each of these directories from `bailiwick follower enrol`;
    /// --dir is the directory `ca` beside them
    #[arg(long, value_name = "DIR", num_args = 1..)]
    #[arg(conflicts_with_all = ["cluster", "nodes", "shared", "operator", "renew"])]
    renew_followers: Vec<PathBuf>,
    /// With --renew-followers, replace the certificate's hosts (repeatable)
    #[arg(long = "host", value_name = "HOST", value_delimiter = ',', requires = "renew_followers")]
    hosts: Vec<String>,
}

/// A node's ID and the hosts for its certificate.
#[derive(Clone, PartialEq, Eq, Debug)]
struct NodeSpec {
    id: u64,
    hosts: Vec<String>,
}

/// The hosts for the certificate that all nodes share.
#[derive(Clone, PartialEq, Eq, Debug)]
struct SharedSpec(Vec<String>);

/// The file name of the shared certificate and its key, without the extension.
const SHARED_STEM: &str = "node";

fn parse_shared(hosts: &str) -> Result<SharedSpec, String> {
    let hosts = parse_hosts(hosts)?;
    // A node's own name would turn the certificate into one for that node.
    match hosts.iter().find(|host| host.to_ascii_lowercase().ends_with(".bailiwick.internal")) {
        Some(host) => Err(format!("invalid host `{host}`: `bailiwick.internal` is reserved")),
        None => Ok(SharedSpec(hosts)),
    }
}

fn parse_node(text: &str) -> Result<NodeSpec, String> {
    let (id, hosts) = text.split_once('=').unwrap_or((text, ""));
    let id = id.parse().ok().filter(|id| *id > 0).ok_or(
        "expected ID=HOST[,HOST]… with an ID of at least 1, such as 4=10.0.0.4,db4.example",
    )?;
    Ok(NodeSpec { id, hosts: parse_hosts(hosts)? })
}

fn parse_hosts(hosts: &str) -> Result<Vec<String>, String> {
    let hosts: Vec<String> = hosts
        .split(',')
        .map(str::trim)
        .filter(|host| !host.is_empty())
        .map(str::to_owned)
        .collect();
    if let Some(invalid) = hosts.iter().find(|host| {
        host.contains([' ', '/'])
            || (host.contains(':') && host.parse::<std::net::IpAddr>().is_err())
    }) {
        return Err(format!(
            "invalid host `{invalid}`: expected a host name or IP address without a port"
        ));
    }
    let misplaces_wildcard = |host: &&String| host.strip_prefix("*.").unwrap_or(host).contains('*');
    if let Some(invalid) = hosts.iter().find(misplaces_wildcard) {
        return Err(format!(
            "invalid host `{invalid}`: a wildcard must be the whole first label, as in \
             `*.bailiwick.example`"
        ));
    }
    Ok(hosts)
}

/// Issues the certificates and prints their paths.
pub fn run(options: &Options) -> Result<(), BoxError> {
    fs::create_dir_all(&options.dir)
        .map_err(|source| CertError::File { path: options.dir.clone(), source })?;
    for line in issue(options)? {
        println!("{line}");
    }
    Ok(())
}

fn issue(options: &Options) -> Result<Vec<String>, BoxError> {
    let dir = &options.dir;
    let mut lines = Vec::new();
    // Check for existing files first, so that a conflict leaves nothing half done.
    let stems = options
        .nodes
        .iter()
        .filter(|_| !options.renew)
        .map(|node| format!("n{}", node.id))
        .chain(options.shared.iter().filter(|_| !options.renew).map(|_| SHARED_STEM.to_owned()))
        .chain(options.operator.clone());
    for stem in stems {
        ensure_unused(dir, &stem)?;
    }
    if options.shared.is_some() && options.operator.as_deref() == Some(SHARED_STEM) {
        return Err("--shared writes `node.pem`: choose another name for the operator".into());
    }
    if options.renew && options.nodes.is_empty() && options.shared.is_none() {
        return Err("no certificates to renew: specify --node ID or --shared".into());
    }
    let shared = match &options.shared {
        Some(SharedSpec(hosts)) if options.renew => Some(renewed_hosts(dir, SHARED_STEM, hosts)?),
        Some(SharedSpec(hosts)) if hosts.is_empty() => {
            return Err("--shared needs the hosts that clients connect to, such as --shared \
                10.0.0.1,10.0.0.2,10.0.0.3"
                .into());
        }
        Some(SharedSpec(hosts)) => Some(hosts.clone()),
        None => None,
    };
    let nodes =
        if options.renew { resolve_renewals(dir, &options.nodes)? } else { options.nodes.clone() };
    let (mut ca, is_new) = load_or_create_ca(dir, options.cluster.as_deref())?;
    if options.renew_authority && !is_new {
        ca = ca.renew()?;
        let path = ca.write(dir)?;
        lines.push(format!(
            "renewed the CA of cluster {}: {} (copy it to every node and client)",
            ca.cluster(),
            path.display()
        ));
    }
    if is_new {
        let path = ca.write(dir)?;
        lines.push(format!(
            "CA of cluster {}: {} (copy it to every node and client; never distribute ca.key)",
            ca.cluster(),
            path.display()
        ));
    }
    let operator = match &options.operator {
        Some(name) => Some(name.as_str()),
        None if is_new || (options.cluster.is_some() && has_only_ca(dir)?) => Some("operator"),
        None => None,
    };
    if let Some(name) = operator {
        let (certificate, _) = ca.issue_operator(name)?.write(dir, name)?;
        lines.push(format!("operator {name}: {} and its key", certificate.display()));
    }
    for node in &nodes {
        let hosts: Vec<&str> = node.hosts.iter().map(String::as_str).collect();
        let (certificate, _) =
            ca.issue_node(node.id, &hosts)?.write(dir, &format!("n{}", node.id))?;
        let names = std::iter::once(node_dns_name(node.id, ca.cluster()))
            .chain(node.hosts.iter().cloned())
            .collect::<Vec<_>>()
            .join(", ");
        lines.push(format!("node {}: {} and its key, for {names}", node.id, certificate.display()));
    }
    if let Some(hosts) = &shared {
        let own_name = shared_dns_name(ca.cluster());
        let hosts: Vec<&str> =
            hosts.iter().map(String::as_str).filter(|host| *host != own_name).collect();
        let (certificate, _) = ca.issue_shared(&hosts)?.write(dir, SHARED_STEM)?;
        let (path, hosts) = (certificate.display(), hosts.join(", "));
        lines.push(format!("all nodes: {path} and its key, for {own_name}, {hosts}"));
    }
    for directory in &options.renew_followers {
        lines.push(renew_follower(&ca, directory, &options.hosts)?);
    }
    if lines.is_empty() {
        return Err("no certificates to issue: specify --node, --shared or --operator".into());
    }
    Ok(lines)
}

/// Replaces the server certificate in a follower's directory. It keeps its hosts if none are given.
fn renew_follower(ca: &Authority, directory: &Path, hosts: &[String]) -> Result<String, BoxError> {
    let current = read_certificates(&directory.join("server.pem"))
        .map_err(|error| format!("{error}: give a directory from `bailiwick follower enrol`"))?;
    let hosts = match current.first() {
        Some(certificate) if hosts.is_empty() => hosts_of(certificate),
        Some(_) | None => hosts.to_vec(),
    };

    let (certificate, _) = ca.issue_follower(&hosts)?.write(directory, "server")?;
    let line = format!("follower: {} and its key, for {}", certificate.display(), hosts.join(", "));

    let path = directory.join("server-ca.pem");
    if fs::read_to_string(&path).is_ok_and(|old| old == ca.certificate_pem()) {
        return Ok(line);
    }
    fs::write(&path, ca.certificate_pem()).map_err(|source| CertError::File { path, source })?;
    Ok(format!("{line} (server-ca.pem has changed: give it to the shop's callers first)"))
}

/// Fills in the hosts from the current certificate for each node that was given without hosts.
fn resolve_renewals(dir: &Path, nodes: &[NodeSpec]) -> Result<Vec<NodeSpec>, BoxError> {
    let resolve = |node: &NodeSpec| {
        let hosts = renewed_hosts(dir, &format!("n{}", node.id), &node.hosts)?;
        Ok(NodeSpec { id: node.id, hosts })
    };
    nodes.iter().map(resolve).collect()
}

/// The given hosts, or else those of the current certificate, which must exist in either case.
fn renewed_hosts(dir: &Path, stem: &str, given: &[String]) -> Result<Vec<String>, BoxError> {
    let path = dir.join(format!("{stem}.pem"));
    if !exists(&path)? {
        return Err(format!(
            "`{}` does not exist: omit --renew to issue a node's first certificate, in a command \
             of its own",
            path.display()
        )
        .into());
    }
    if !given.is_empty() {
        return Ok(given.to_vec());
    }

    let current = read_certificates(&path)
        .map_err(|error| format!("{error}: give the hosts to replace this certificate"))?;
    Ok(current.first().map(|der| hosts_of(der)).unwrap_or_default())
}

fn ensure_unused(dir: &Path, stem: &str) -> Result<(), BoxError> {
    let certificate = dir.join(format!("{stem}.pem"));
    if exists(&certificate)? {
        return Err(format!(
            "`{}` already exists: leave it out of the command, or use --renew to replace a node's \
             certificate",
            certificate.display()
        )
        .into());
    }

    // The key of an interrupted issue is not in use, but any other may be.
    let key = dir.join(format!("{stem}.key"));
    if exists(&key)? && !exists(&staged_path(&certificate))? {
        return Err(format!(
            "`{}` exists without `{stem}.pem`: restore the certificate, or move the key away",
            key.display()
        )
        .into());
    }
    Ok(())
}

/// Whether a directory holds no certificate but the CA's, as after an interrupted first run.
fn has_only_ca(dir: &Path) -> Result<bool, BoxError> {
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        if path.extension().is_some_and(|it| it == "pem") && !path.ends_with("ca.pem") {
            return Ok(false);
        }
    }
    Ok(ensure_unused(dir, "operator").is_ok())
}

fn exists(path: &Path) -> Result<bool, CertError> {
    path.try_exists().map_err(|source| CertError::File { path: path.to_owned(), source })
}

/// Loads the directory's CA, or creates one if it has none. Also returns whether the CA is new.
fn load_or_create_ca(dir: &Path, cluster: Option<&str>) -> Result<(Authority, bool), BoxError> {
    if exists(&dir.join("ca.pem"))? {
        let ca = Authority::load(dir)?;
        return match cluster {
            Some(other) if other != ca.cluster() => Err(format!(
                "the CA in `{}` belongs to cluster `{}`, not `{other}`: use a different --dir",
                dir.display(),
                ca.cluster()
            )
            .into()),
            Some(_) | None => Ok((ca, false)),
        };
    }

    ensure_unused(dir, "ca")?;
    let cluster = cluster.ok_or_else(|| {
        format!("no CA found in `{}`: specify --cluster to create one", dir.display())
    })?;
    ensure_unused(dir, "operator")?;
    Ok((Authority::create(cluster)?, true))
}

#[cfg(test)]
mod tests {
    use super::*;
    use bailiwick_rpc::identity::PeerIdentity;
    use bailiwick_rpc::renewal::NodeTls;
    use bailiwick_rpc::tls::{KeyFiles, NodeFiles, PeerTls};

    fn options(
        dir: &Path,
        cluster: Option<&str>,
        nodes: &[&str],
        operator: Option<&str>,
    ) -> Options {
        Options {
            dir: dir.to_owned(),
            cluster: cluster.map(str::to_owned),
            nodes: nodes.iter().map(|text| parse_node(text).expect("a node")).collect(),
            shared: None,
            operator: operator.map(str::to_owned),
            renew: false,
            renew_authority: false,
            renew_followers: Vec::new(),
            hosts: Vec::new(),
        }
    }

    #[test]
    fn renew_authority_is_an_alias_of_renew_ca() {
        use crate::cli::{Cli, Verb};
        use clap::Parser;

        for flag in ["--renew-ca", "--renew-authority"] {
            let cli = Cli::try_parse_from(["bailiwick-node", "certs", "--dir", "certs", flag]);
            let Verb::Certs(options) = cli.expect("valid").verb else { unreachable!() };
            assert!(options.renew_authority && !options.renew, "{flag}");
        }
    }

    #[test]
    fn a_node_added_later_gets_the_same_ca() {
        let temp = tempfile::tempdir().expect("a directory");
        let dir = temp.path();
        let first =
            issue(&options(dir, Some("shop"), &["1=10.0.0.1", "2=10.0.0.2,db2.example"], None))
                .expect("issued");
        assert_eq!(first.len(), 4, "{first:?}");
        assert!(
            first
                .iter()
                .any(|line| line.contains("n2.shop.bailiwick.internal, 10.0.0.2, db2.example")),
            "{first:?}"
        );
        issue(&options(dir, None, &["4=10.0.0.4"], None)).expect("issued");
        let own = KeyFiles { certificate: dir.join("n4.pem"), key: dir.join("n4.key") };
        let der = read_certificates(&own.certificate).expect("a certificate").remove(0);
        assert_eq!(
            PeerIdentity::of_certificate(&der).expect("a node"),
            PeerIdentity { node: 4, cluster: "shop".to_owned() }
        );
        PeerTls::load(&NodeFiles { ca: dir.join("ca.pem"), own }, "shop", 4)
            .expect("a node can start with it");
    }

    #[test]
    fn a_rejected_run_overwrites_and_creates_nothing() {
        let temp = tempfile::tempdir().expect("a directory");
        let dir = temp.path();
        let no_cluster = issue(&options(dir, None, &["1"], None)).expect_err("rejected");
        assert!(no_cluster.to_string().contains("--cluster"), "{no_cluster}");
        issue(&options(dir, Some("shop"), &["1"], Some("ines"))).expect("issued");
        let before = fs::read(dir.join("n1.pem")).expect("exists");
        let again = issue(&options(dir, None, &["2", "1"], None)).expect_err("rejected");
        assert!(again.to_string().contains("n1.pem"), "{again}");
        assert!(!dir.join("n2.pem").exists());
        assert_eq!(fs::read(dir.join("n1.pem")).expect("exists"), before);
        assert!(issue(&options(dir, Some("other"), &["3"], None)).is_err());
        assert!(
            issue(&options(dir, Some("shop"), &[], None))
                .expect_err("rejected")
                .to_string()
                .contains("--node")
        );
        for invalid in ["", "0", "x=1.2.3.4", "1=10.0.0.1:7400", "1=a b"] {
            assert!(parse_node(invalid).is_err(), "{invalid}");
        }
    }

    #[test]
    fn a_key_whose_certificate_was_moved_is_never_overwritten() {
        let temp = tempfile::tempdir().expect("a directory");
        let dir = temp.path();
        let first = options(dir, Some("shop"), &["1"], None);
        issue(&first).expect("issued");

        for stem in ["n1", "ca"] {
            let key = dir.join(format!("{stem}.key"));
            let before = fs::read(&key).expect("a key");
            fs::remove_file(key.with_extension("pem")).expect("removed");

            let error = issue(&first).expect_err("rejected").to_string();
            assert!(error.contains(&format!("without `{stem}.pem`: restore")), "{error}");
            assert_eq!(fs::read(&key).expect("a key"), before);
            fs::remove_file(key).expect("removed");
        }
    }

    #[test]
    fn a_damaged_certificate_can_be_renewed() {
        let temp = tempfile::tempdir().expect("a directory");
        let dir = temp.path();
        issue(&options(dir, Some("shop"), &["1"], None)).expect("issued");
        fs::write(dir.join("n1.pem"), "").expect("emptied");

        let renew = |node| issue(&Options { renew: true, ..options(dir, None, &[node], None) });
        assert!(renew("1").expect_err("no hosts").to_string().contains("give the hosts"));
        renew("1=10.0.0.1").expect("renewed");
    }

    #[test]
    fn an_inaccessible_file_is_not_taken_for_a_missing_one() {
        let temp = tempfile::tempdir().expect("a directory");
        let dir = temp.path();
        // Even root cannot follow a link to itself.
        std::os::unix::fs::symlink("ca.pem", dir.join("ca.pem")).expect("a link");

        for cluster in [None, Some("shop")] {
            let error = issue(&options(dir, cluster, &["1"], None)).expect_err("rejected");
            assert!(error.is::<CertError>(), "{error}");
        }
        assert_eq!(fs::read_dir(dir).expect("a directory").count(), 1);
    }

    #[test]
    fn a_shared_certificate_serves_every_node_and_keeps_its_hosts() {
        let temp = tempfile::tempdir().expect("a directory");
        let dir = temp.path();
        let shared = |hosts: &str, renew| {
            let shared = Some(parse_shared(hosts).expect("valid"));
            issue(&Options { shared, renew, ..options(dir, Some("shop"), &[], None) })
        };
        assert!(shared("", false).expect_err("no hosts").to_string().contains("needs the hosts"));
        shared("*.shop.example,10.0.0.1", false).expect("issued");
        assert!(shared("other", false).expect_err("exists").to_string().contains("--renew"));
        let lines = shared("", true).expect("renewed");
        let names = "for node.shop.bailiwick.internal, *.shop.example, 10.0.0.1";
        assert!(matches!(&lines[..], [line] if line.ends_with(names)), "{lines:?}");
        for node in [1, 7] {
            let own = KeyFiles { certificate: dir.join("node.pem"), key: dir.join("node.key") };
            NodeTls::load(NodeFiles { ca: dir.join("ca.pem"), own }, "shop", node).expect("valid");
        }
        for invalid in ["*", "a.*.example", "db*.example", "n1.shop.bailiwick.internal", "a:1"] {
            assert!(parse_shared(invalid).is_err(), "{invalid}");
        }
    }

    #[test]
    fn a_renewed_certificate_keeps_its_hosts() {
        let temp = tempfile::tempdir().expect("a directory");
        let dir = temp.path();
        issue(&options(dir, Some("shop"), &["1=10.0.0.1,db1.example", "2=10.0.0.2"], None))
            .expect("issued");
        let read = |name: &str| fs::read(dir.join(name)).expect("exists");
        let (before, second, ca) = (read("n1.pem"), read("n2.pem"), read("ca.pem"));
        let renew =
            |nodes: &[&str]| issue(&Options { renew: true, ..options(dir, None, nodes, None) });
        let lines = renew(&["1"]).expect("renewed");
        assert!(
            lines
                .iter()
                .any(|line| line.ends_with("n1.shop.bailiwick.internal, 10.0.0.1, db1.example")),
            "{lines:?}"
        );
        assert_ne!(read("n1.pem"), before);
        assert_eq!((read("n2.pem"), read("ca.pem")), (second, ca.clone()));
        renew(&["2=10.0.0.22"]).expect("renewed for another address");
        assert_eq!(
            hosts_of(&read_certificates(&dir.join("n2.pem")).expect("a certificate").remove(0)),
            ["10.0.0.22"]
        );
        assert!(renew(&["3"]).expect_err("rejected").to_string().contains("omit --renew"));
        assert!(renew(&[]).expect_err("rejected").to_string().contains("--node ID"));

        issue(&Options { renew_authority: true, ..options(dir, None, &[], None) })
            .expect("renewed");
        assert_ne!(read("ca.pem"), ca);
        let own = KeyFiles { certificate: dir.join("n1.pem"), key: dir.join("n1.key") };
        NodeTls::load(NodeFiles { ca: dir.join("ca.pem"), own }, "shop", 1)
            .expect("certificates signed before the CA's renewal remain valid");
    }
}
