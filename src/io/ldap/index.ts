/** The client for LDAP and Active Directory. It loads its library when it first connects. */
export { LdapDirectory } from './ldap-directory.ts';
