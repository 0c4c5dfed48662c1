//! Calls for lookalike and partner audiences.

use tagma_proto::pb::insight::v1::{
    self as insight, lookalike_service_client::LookalikeServiceClient,
    partner_service_client::PartnerServiceClient,
};

calls! {
    /// Trains and evaluates a lookalike model.
    lookalike: LookalikeServiceClient.lookalike(insight::LookalikeRequest)
        -> insight::LookalikeResponse;
    /// Saves the people with the highest scores as a static list.
    save_lookalike: LookalikeServiceClient.save_lookalike(insight::SaveLookalikeRequest)
        -> insight::SaveLookalikeResponse;
    /// Matches a partner's hashes and stores the matched people.
    import_partner: PartnerServiceClient.import_partner(insight::ImportPartnerRequest)
        -> insight::ImportPartnerResponse;
    /// Lists the partner audiences.
    list_partners: PartnerServiceClient.list_partners(insight::ListPartnersRequest)
        -> insight::ListPartnersResponse;
    /// Returns the overlaps and the TGI of a partner audience.
    analyze_partner: PartnerServiceClient.analyze_partner(insight::AnalyzePartnerRequest)
        -> insight::AnalyzePartnerResponse;
    /// Deletes a partner audience.
    delete_partner: PartnerServiceClient.delete_partner(insight::DeletePartnerRequest)
        -> insight::DeletePartnerResponse;
}
