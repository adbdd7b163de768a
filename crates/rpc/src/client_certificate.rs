//! What a verified client certificate says about its holder.

use bailiwick_model::credential::CertificateName;
use x509_parser::extensions::GeneralName;
use x509_parser::prelude::{FromDer, X509Certificate};

/// The names and the validity period of a certificate.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct CertificateFacts {
    /// The subject alternative names in their order, then the common name. Names that no
    /// credential can be bound to, such as wildcards, are left out.
    pub names: Vec<CertificateName>,
    /// The start of the validity period, in seconds since the Unix epoch.
    pub not_before: u64,
    /// The end of the validity period, in seconds since the Unix epoch.
    pub not_after: u64,
}

impl CertificateFacts {
    /// Parses a certificate in DER. This does not verify it.
    pub fn parse(der: &[u8]) -> Option<Self> {
        let (_, certificate) = X509Certificate::from_der(der).ok()?;

        let extension = certificate.subject_alternative_name().ok()?;
        let alternatives = extension.iter().flat_map(|found| &found.value.general_names);
        let alternatives = alternatives.filter_map(|name| match name {
            GeneralName::DNSName(name) => Some(format!("DNS:{name}")),
            GeneralName::URI(name) => Some(format!("URI:{name}")),
            GeneralName::RFC822Name(name) => Some(format!("EMAIL:{name}")),
            _ => None,
        });

        // A CA may check only one of several common names, so none of them is trusted then.
        let common = match certificate.subject().iter_common_name().collect::<Vec<_>>()[..] {
            [only] => only.as_str().ok().map(|name| format!("CN:{name}")),
            _ => None,
        };

        let validity = certificate.validity();
        Some(Self {
            names: alternatives.chain(common).filter_map(|name| name.parse().ok()).collect(),
            not_before: u64::try_from(validity.not_before.timestamp()).unwrap_or(0),
            not_after: u64::try_from(validity.not_after.timestamp()).ok()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use rcgen::{CertificateParams, DnType, KeyPair, SanType};

    use super::*;

    #[test]
    fn bindable_names_are_listed_in_order() {
        let hosts = ["*.example", "Gateway.Example", "10.0.0.1"].map(str::to_owned);
        let mut params = CertificateParams::new(hosts).unwrap();
        params.subject_alt_names.push(SanType::URI("spiffe://shop/gw".try_into().unwrap()));
        params.distinguished_name.push(DnType::CommonName, "gateway");
        params.not_after = rcgen::date_time_ymd(2027, 1, 1);
        let certificate = params.self_signed(&KeyPair::generate().unwrap()).unwrap();
        let facts = CertificateFacts::parse(certificate.der()).unwrap();
        let names: Vec<String> = facts.names.iter().map(ToString::to_string).collect();
        assert_eq!(names, ["DNS:gateway.example", "URI:spiffe://shop/gw", "CN:gateway"]);
        assert_eq!(facts.not_after, 1_798_761_600);
        assert_eq!(CertificateFacts::parse(b"not a certificate"), None);
    }
}
