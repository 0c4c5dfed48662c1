//! The URL to which a tracked link leads.

use url::Url;

/// `target` with `parameters` added to its query, in the ASCII form that a redirect needs. `None`
/// if `target` is no `http` or `https` URL.
pub fn redirect_url(target: &str, parameters: &[(String, String)]) -> Option<String> {
    let url = Url::parse(target).ok();
    let mut url = url.filter(|url| matches!(url.scheme(), "http" | "https"))?;
    if !parameters.is_empty() {
        url.query_pairs_mut().extend_pairs(parameters);
    }
    Some(url.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parameters_can_change_only_the_query() {
        let parameters = [("id".to_owned(), "a&b=/c#d 券".to_owned())];
        assert_eq!(
            redirect_url("https://shop.test/预约?from=sms#top", &parameters).as_deref(),
            Some("https://shop.test/%E9%A2%84%E7%BA%A6?from=sms&id=a%26b%3D%2Fc%23d+%E5%88%B8#top")
        );
        let plain = redirect_url("http://shop.test/a", &[]);
        assert_eq!(plain.as_deref(), Some("http://shop.test/a"));
        for wrong in ["shop.test", "/a", "javascript:alert(1)", "https://"] {
            assert_eq!(redirect_url(wrong, &[]), None, "{wrong}");
        }
    }
}
