//! The HTTP methods of endpoints (AG-4). An unusual one must be declared, so that a typing error
//! does not become an endpoint.

/// Precedes an unusual method to declare it, as in `custom:BREW`. It is not stored.
const DECLARATION: &str = "custom:";

/// The methods in IANA's registry, and `PURGE`, which most caches have.
const KNOWN: &str = "GET HEAD POST PUT PATCH DELETE OPTIONS QUERY CONNECT TRACE ACL \
    BASELINE-CONTROL BIND CHECKIN CHECKOUT COPY LABEL LINK LOCK MERGE MKACTIVITY MKCALENDAR MKCOL \
    MKREDIRECTREF MKWORKSPACE MOVE ORDERPATCH PROPFIND PROPPATCH PURGE REBIND REPORT SEARCH UNBIND \
    UNCHECKOUT UNLINK UNLOCK UPDATEREDIRECTREF VERSION-CONTROL";

/// Returns whether a method, in any case, needs no declaration.
pub fn is_known(method: &str) -> bool {
    KNOWN.split(' ').any(|known| known.eq_ignore_ascii_case(method))
}

/// Returns a method as it is stored: in upper case, and without its declaration.
pub fn normalize(written: &str) -> String {
    after_declaration(written).unwrap_or(written).trim().to_ascii_uppercase()
}

/// Returns a stored method as a file must write it to create the endpoint.
pub fn declared(method: &str) -> String {
    if is_known(method) { method.to_owned() } else { format!("{DECLARATION}{method}") }
}

/// Checks the method of a new endpoint, which must be known or declared.
pub fn check_new(written: &str) -> Result<(), String> {
    let method = normalize(written);
    if is_known(&method) || after_declaration(written).is_some() {
        return Ok(());
    }
    Err(format!(
        "unknown HTTP method `{method}`: use a method such as GET or POST, or write \
         `{DECLARATION}{method}` if the API really has this one"
    ))
}

fn after_declaration(written: &str) -> Option<&str> {
    let (start, method) = written.trim().split_at_checked(DECLARATION.len())?;
    start.eq_ignore_ascii_case(DECLARATION).then_some(method)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ag_4_an_unusual_method_must_be_declared() {
        for accepted in ["get", " PATCH ", "PROPFIND", "custom:brew", "CUSTOM:BREW"] {
            assert_eq!(check_new(accepted), Ok(()), "{accepted}");
        }
        assert!(check_new("psot").unwrap_err().contains("`custom:PSOT`"));
        assert_eq!(normalize(&declared("BREW")), "BREW");
        assert_eq!(declared("GET"), "GET");
    }
}
