import jakarta.ejb.EJBException;
import javax.naming.InitialContext;
import javax.naming.NamingException;

final class Jndi {
    private Jndi() {}

    static <T> T lookUp(String name) {
        try {
            return InitialContext.doLookup("java:/" + name);
        } catch (NamingException e) {
            throw new EJBException(e);
        }
    }
}
